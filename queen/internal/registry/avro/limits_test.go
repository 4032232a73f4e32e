//go:build long

package avro

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

// numbered joins n copies of a text with commas, and replaces @ with the number of each.
func numbered(n int, text string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(text, "@", fmt.Sprint(i))
	}
	return strings.Join(items, ",")
}

// wantBounded limits all bytes that work allocates, also those that it frees again. The test must not be parallel.
func wantBounded(t *testing.T, name string, work func()) {
	t.Helper()
	const allocatedMax = 128 << 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	allocated := after.TotalAlloc - before.TotalAlloc
	t.Logf("%s: %d MiB", name, allocated>>20)
	if allocated > allocatedMax {
		t.Errorf("%s: more than %d MiB allocated", name, allocatedMax>>20)
	}
}

func TestParsingHostileSchemasIsBounded(t *testing.T) {
	long := strings.Repeat("ü", 240) + ".R"
	branching := record("A", `["A",`+record("B", `["A","B"]`)+`],"default":`+strings.Repeat(`{"a":`, 60)+"1"+strings.Repeat("}", 60))
	for name, c := range map[string]struct {
		text string
		want error
	}{
		"nesting":             {strings.Repeat("[", format.BytesMax), format.ErrTooDeep},
		"tokens":              {fixed(`1,"p":[` + numbered(format.TokensMax, "{}") + "]"), format.ErrTooManyTokens},
		"symbols":             {enum("[" + numbered(format.DefinitionsMax+1, `"A@"`) + "]"), format.ErrTooManyDefinitions},
		"a long name":         {record(strings.Repeat("n.", 1000) + "R"), format.ErrNameTooLong},
		"a branching default": {branching, errDefaultsTooComplex},
		"an endless default":  {record("R", `"R","default":{}`), errDefaultsTooComplex},
		"comments":            {strings.Repeat("//\n", 600_000) + `"int"`, nil},
		"long names":          {record(long, "["+numbered(35_000, `{"type":"fixed","name":"F@","size":1}`)+"]"), errNamesTooLong},
		"long aliases":        {record(long, fixed(`1,"aliases":[`+numbered(49_000, `"A@"`)+"]")), errNamesTooLong},
		"fewer long aliases":  {record(long, fixed(`1,"aliases":[`+numbered(8000, `"A@"`)+"]")), nil},
		"a chain":             {chain(13_000, `"int"`), nil},
	} {
		wantBounded(t, name, func() {
			s, err := Parse(format.Input{Text: c.text})
			if !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			} else if err == nil {
				s.Canonical()
			}
		})
	}
}

func TestComparingHostileSchemasIsBounded(t *testing.T) {
	wide := "[" + numbered(10_000, record("R@", `"int"`)) + "]"
	for name, c := range map[string]struct {
		reader, writer string
		exhausted      bool
		problems       int
	}{
		"a wide union":   {wide, wide, false, 0},
		"many problems":  {wide, strings.ReplaceAll(wide, "int", "long"), false, format.ProblemsMax},
		"doubling paths": {chain(1000, `"int"`), chain(1000, `"long"`), false, 1},
		"a deep chain":   {chain(compareDepthMax, `"int"`), chain(compareDepthMax, `"int"`), true, 0},
		"equal short names": {
			"[" + numbered(2000, record("a@.R", `"int"`)) + "," + record("R") + "]", "[" + numbered(2000, record("b@.R", `"long"`)) + "]", true, 0,
		},
	} {
		var check format.Check
		reader, writer := mustParse(t, c.reader), mustParse(t, c.writer)
		wantBounded(t, name, func() { reader.Reads(writer, &check) })
		if check.Exhausted() != c.exhausted || len(check.Problems) != c.problems {
			t.Errorf("%s: exhausted is %v, with %d problems", name, check.Exhausted(), len(check.Problems))
		}
	}
}
