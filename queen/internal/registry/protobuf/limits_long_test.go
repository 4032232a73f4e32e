//go:build long

package protobuf

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestHostileSchemasAreRefusedWithinAMemoryLimit(t *testing.T) { // not parallel, because it counts allocations
	const o = `import "o"; `
	nest := func(open, inner string, n int) string {
		return strings.Repeat(open, n) + inner + strings.Repeat("}", n)
	}
	large := `b: "` + strings.Repeat("x", 1<<20) + `"`
	var anys []byte
	for range 2000 {
		anys = sized(5, append(sized(1, []byte("type.googleapis.com/O")), sized(2, anys)...))
	}
	for name, text := range map[string]string{
		"deep option name":        o + "option (o)" + strings.Repeat(".o", 100_000) + " = {};",
		"deep option value":       o + "option (o) = {" + nest("o {", large, 98) + "};",
		"deep Any":                o + "option (o) = {" + nest("any { [type.googleapis.com/O] {", large, 49) + strings.Repeat("}", 50) + ";",
		"many options":            o + numbered(30_000, "option (n) = #;"),
		"large option of ranges":  o + "message M { extensions 1" + numbered(3000, ",#") + " [(r) = {" + large + "}]; }",
		"many options of ranges":  "message M { extensions 1" + numbered(20_000, ",#") + " [a = 1" + numbered(20_000, ", a = #") + "]; }",
		"maps":                    "message M {" + numbered(5000, "map<bool, M> f# = #;") + "}",
		"defaults":                "enum E {" + numbered(10_000, "V# = #;") + "} message M {" + numbered(10_000, "optional E f# = # [default = V#];") + "}",
		"extensions":              "message M { extensions 1" + numbered(10_000, ",#") + "; } extend M {" + numbered(10_000, "optional M f# = #;") + "}",
		"oneofs":                  proto3 + "message M {" + numbered(10_000, "optional bool f# = #;") + "}",
		"long paths in an option": o + "option (o) = {" + nest(longName+" {", strings.Repeat("list {}", 30_000), 15) + "};",
		"many messages":           numbered(26_000, "message M# {}"),
		"many values of ranges":   o + "message M { extensions 1" + numbered(60, ",#") + " [(r) = {" + strings.Repeat("list {}", 1500) + "}]; }",
		"binary: many values":     withOption(bytes.Repeat(sized(2, nil), 70_000), 1),
		"deep messages":           nest("message M {", "", 40),
		"binary: deep messages":   descriptor(`message_type { name: "M" ` + nest(`nested_type { name: "M" `, "", 90) + "}"),
		"binary: deep option":     withOption(nil, 5000),
		"binary: deep string":     withOption(sized(3, make([]byte, 200_000)), optionDepthMax-1),
		"binary: deep Any":        withOption(anys, 1),
		"binary: many messages":   withOption(bytes.Repeat(sized(2, nil), 700_000), 1),
		"binary: long enum names": withOption(sized(4, make([]byte, 500_000)), 1),
		"binary: long text":       descriptor(`message_type { name: "M" field { name: "f" number: 1 type: TYPE_STRING default_value: "` + strings.Repeat(`\1`, 1<<20) + `" } }`),
	} {
		wantBounded(t, name, input(text, "o", optionFile), 192, true)
	}

	references, imports := []string{"0", numbered(2000, "message M# {}")}, ""
	for i := range 15 { // Each file imports all earlier ones.
		imports += fmt.Sprintf(`import public "%d";`, i)
		references = append(references, strconv.Itoa(i+1), imports)
	}
	wantBounded(t, "public imports", input(descriptor(`dependency: "15"`), references...), 192, true)
}

func TestLargeSchemasAreAcceptedWithinAMemoryLimit(t *testing.T) { // not parallel, because it counts allocations
	for name, text := range map[string]string{
		"fields":          "message M { message N {} map<bool, N> m = 1;" + numbered(10_000, "optional N f# = #;") + "}",
		"optional fields": proto3 + "message M {" + numbered(2000, "optional bool f# = #;") + "}",
		"maps":            "message M {" + numbered(900, "map<bool, M> f# = #;") + "}",
		"options":         "enum E {" + numbered(4000, `V# = # [(confluent.enum_value_meta).doc = "#"];`) + "}",
		"deep option":     `import "o"; option (o)` + strings.Repeat(".o", optionDepthMax-2) + `.b = "` + strings.Repeat("x", 200_000) + `";`,
	} {
		wantBounded(t, name, input(text, "o", optionFile), 256, false)
		wantBounded(t, "binary: "+name, input(must(Serialized(input(text, "o", optionFile))), "o", optionFile), 256, false)
	}
}
