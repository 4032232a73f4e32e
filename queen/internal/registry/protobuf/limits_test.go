package protobuf

import (
	"encoding/base64"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"queenmq/queen/internal/registry/format"
)

// numbered repeats a pattern with n valid field numbers.
func numbered(n int, pattern string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(pattern, "#", strconv.Itoa(20_000+i))
	}
	return strings.Join(parts, "")
}

func sized(field protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), content)
}

var (
	longName   = strings.Repeat("N", 450)
	optionFile = `import "google/protobuf/descriptor.proto"; import "google/protobuf/any.proto";
		message O { optional O o = 1; repeated O list = 2; optional bytes b = 3; repeated E e = 4; optional google.protobuf.Any any = 5; optional O ` + longName + ` = 6; }
		enum E { ` + longName + ` = 0; }
		extend google.protobuf.FileOptions { optional O o = 5000; repeated int32 n = 5001; }
		extend google.protobuf.ExtensionRangeOptions { optional O r = 5000; }`
)

// withOption returns a descriptor that sets the option o of optionFile, with fields at a depth.
func withOption(fields []byte, depth int) string {
	for range depth - 1 {
		fields = sized(1, fields)
	}
	return base64.StdEncoding.EncodeToString(append(sized(3, []byte("o")), sized(8, sized(5000, fields))...))
}

// wantBounded parses a schema within a limit of allocated bytes, most of which are garbage at once.
func wantBounded(t *testing.T, name string, in format.Input, mebibytes uint64, refused bool) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Parse(in)
	runtime.ReadMemStats(&after)
	if _, isLimit := errors.AsType[format.LimitError](err); isLimit != refused || err != nil && !isLimit {
		t.Errorf("%s: the error is %.300v", name, err)
	}
	if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > mebibytes {
		t.Errorf("%s: %d MiB allocated", name, allocated)
	}
}

func TestLoadLimitsOneofs(t *testing.T) {
	t.Parallel()
	text := proto3 + "message M {" + numbered(5000, "optional bool f# = #;") + "}"
	if _, err := Load(input(text), new(format.Size)); !errors.Is(err, errTooManyComparisons) {
		t.Errorf("the error is %v", err)
	}
}

// The printer and the canonical form write maps and groups in place, so a cycle would overflow the stack.
func TestMapsAndGroupsCannotContainThemselves(t *testing.T) {
	t.Parallel()
	const group = `{ name: "g" number: 1 label: LABEL_OPTIONAL type: TYPE_GROUP type_name: ".G" `
	for text, want := range map[string]string{
		proto3 + `message M { repeated ValueEntry value = 1; message ValueEntry { option map_entry = true; bool key = 1; ValueEntry value = 2; } }`: "map",
		descriptor(`edition: EDITION_2023 message_type { name: "G" field ` + group + `} }`):                                                         "invalid group",
		descriptor(`message_type { name: "G" extension_range { start: 1 end: 2 } extension ` + group + `extendee: ".G" } }`):                        "invalid group",
	} {
		wantError(t, format.Input{Text: text, Accepted: true}, want)
	}
}
