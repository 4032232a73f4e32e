//go:build long

package jsonschema

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

// list repeats an item, with its index for %i and the next one for %n.
func list(count int, item string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = strings.ReplaceAll(strings.ReplaceAll(item, "%i", strconv.Itoa(i)), "%n", strconv.Itoa(i+1))
	}
	return strings.Join(items, ",")
}

// chain returns definitions of which each has the next one in place of NEXT.
func chain(count int, link, end string) string {
	links := list(count, `"%i":`+strings.ReplaceAll(link, "NEXT", `{"$ref":"#/$defs/%n"}`))
	return `{"$ref":"#/$defs/0","$defs":{` + links + `,"` + strconv.Itoa(count) + `":` + end + `}}`
}

// capAllocation counts all bytes that run allocates, including garbage.
func capAllocation(t *testing.T, mebibytes uint64, run func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	got := (after.TotalAlloc - before.TotalAlloc) >> 20
	t.Logf("allocated %d MiB", got)
	if got > mebibytes {
		t.Errorf("want at most %d MiB", mebibytes)
	}
}

func TestHostileSchemasAreRefused(t *testing.T) {
	long := strings.Repeat("1", 500_000)
	for name, text := range map[string]string{
		"nesting":    strings.Repeat(`{"not":`, 100_000),
		"digits":     `{"maximum":` + long + `}`,
		"exponent":   `{"maximum":1e99999999999999999999}`,
		"subschemas": `{"allOf":[` + list(100_000, "{}") + `]}`,
		"long base":  `{"$id":"a` + long + `/","allOf":[` + list(1000, `{"$id":"%i"}`) + `]}`,
	} {
		t.Run(name, func(t *testing.T) {
			capAllocation(t, 150, func() {
				_, err := Parse(format.Input{Text: text, Accepted: true})
				if !errors.As(err, new(format.LimitError)) {
					t.Errorf("got %v, want a limit", err)
				}
			})
		})
	}
}

func TestCyclesOfDifferentLengthsAreComparedInLittleMemory(t *testing.T) {
	cycle := func(length int) string { return chain(length, `{"items":NEXT}`, `{"items":{"$ref":"#/$defs/0"}}`) }
	capAllocation(t, 50, func() { expect(t, "cycles", judge(t, cycle(1200), cycle(1201), format.Check{}), "exhausted") })
}
