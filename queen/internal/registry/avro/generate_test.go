package avro

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

const (
	recordedPairs = 2200
	recordedFile  = "testdata/java/verdicts.txt"
)

// generator writes a schema over six named types that use each other. Each choice depends only on the seed
// and on a key, so a variant that changes a few choices is a plausible next version.
type generator struct {
	seed    int
	variant bool
	defined map[int]bool
}

// generatePairs returns n pairs of a reader and a writer that differ. Each occurs in both directions.
func generatePairs(n int) (pairs [][2]string) {
	for seed := 0; len(pairs) < n; seed++ {
		a, b := generator{seed, false, map[int]bool{}}.root(), generator{seed, true, map[int]bool{}}.root()
		if a != b {
			pairs = append(pairs, [2]string{a, b}, [2]string{b, a})
		}
	}
	return pairs
}

func (g generator) pick(key string, n int) int {
	sum := sha256.Sum256(fmt.Append(nil, g.seed, key))
	if g.variant && int(sum[4]) < 4<<(g.seed%4) {
		return int(binary.BigEndian.Uint16(sum[2:])) % n
	}
	return int(binary.BigEndian.Uint16(sum[:])) % n
}

func (g generator) oneOf(key string, choices ...string) string {
	return choices[g.pick(key, len(choices))]
}

func (g generator) root() string {
	if g.seed%3 > 0 {
		return g.named(0)
	}
	text, _ := g.anyType("root", 0)
	return text
}

// anyType returns a type and a valid default, which is empty if it has none.
func (g generator) anyType(key string, depth int) (text, value string) {
	kinds := 16
	if depth > 1 {
		kinds = 14
	}
	if g.pick(key+"union", 3) > 0 {
		return g.ofKind(g.pick(key, kinds), key, depth)
	}
	var branches []string
	used := map[int]bool{}
	for _, branch := range []string{"", "1", "2", "3"}[:1+g.pick(key+"branches", 4)] {
		if kind := g.pick(key+branch, kinds); !used[kind] {
			text, value = g.ofKind(kind, key, depth)
			branches, used[kind] = append(branches, text), true
		}
	}
	if value == "{}" {
		value = "" // Java fails if it tries this valid default on a branch that is an enclosing record.
	}
	return "[" + strings.Join(branches, ",") + "]", value
}

func (g generator) ofKind(kind int, key string, depth int) (text, value string) {
	value = []string{"null", "true", "1", "2", "1.50", "1e7", `"\u00ff"`, `"s"`, "", "", "", `"A"`, `"A"`, `"ab"`, "[]", "{}"}[kind]
	switch {
	case kind < 8:
		return fmt.Sprintf(g.oneOf(key+"logical", `%q`, `%q`, `{"type":%q}`, `{"type":%q,"logicalType":"date"}`, `{"type":%q,"logicalType":"timestamp-millis"}`,
			`{"type":%q,"logicalType":"decimal","precision":4,"scale":1}`, `{"type":%q,"logicalType":"decimal","precision":9}`), primitives[kind]), value
	case kind < 14:
		return g.named(kind - 8), value
	}
	element, _ := g.anyType(key+"element", depth+1)
	return []string{`{"type":"array","items":`, `{"type":"map","values":`}[kind-14] + element + "}", value
}

func (g generator) named(i int) string {
	key := fmt.Sprint("T", i)
	namespace, name := g.oneOf(key+"namespace", "a", "a", "b.c"), key+g.oneOf(key+"name", "", "x")
	if g.seed%5 == 0 {
		namespace = ""
	}
	if g.defined[i] {
		return `"` + strings.TrimPrefix(namespace+"."+name, ".") + `"`
	}
	g.defined[i] = true
	aliases := g.oneOf(key+"aliases", ``, `"@x","@"`, `"a.@","b.c.@x"`, `"T1","a.T2","T3"`)
	head := fmt.Sprintf(`{"name":%q,"namespace":%q,"aliases":[%s],`, name, namespace, strings.ReplaceAll(aliases, "@", key))
	switch {
	case i < 3:
		return head + `"type":"record","fields":[` + g.fields(key) + "]}"
	case i < 5:
		return head + `"type":"enum","symbols":` + g.oneOf(key+"symbols", `["A"]`, `["A","B"]`, `["C","B","A"]`) + g.oneOf(key+"default", "}", `,"default":"A"}`)
	}
	return head + `"type":"fixed","size":` + g.oneOf(key+"size", "2}", "3}", `2,"logicalType":"decimal","precision":3}`)
}

func (g generator) fields(record string) string {
	var fields []string
	for _, letter := range []string{"f", "g", "h", "i"} {
		key := record + letter
		if g.pick(key+"absent", 3) == 0 {
			continue
		}
		name := g.oneOf(key+"name", `"@"`, `"@"`, `"@2"`, `"@2","aliases":["@"]`, `"@","aliases":["@2"]`)
		if g.pick(key+"ambiguous", 60) == 0 {
			name = `"@2","aliases":["f","g"]`
		}
		text, value := g.anyType(key, 0)
		if value != "" && g.pick(key+"default", 2) == 0 {
			text += `,"default":` + value
		}
		fields = append(fields, `{"name":`+strings.ReplaceAll(name, "@", letter)+`,"type":`+text+"}")
	}
	return strings.Join(fields, ",")
}

// verdict returns the letter that Verdicts.java should print for a pair.
func verdict(texts [2]string) byte {
	reader, readerErr := Parse(format.Input{Text: texts[0]})
	writer, writerErr := Parse(format.Input{Text: texts[1]})
	if readerErr != nil || writerErr != nil {
		return 'x'
	}
	var check format.Check
	reader.Reads(writer, &check)
	if len(check.Problems) > 0 || check.Exhausted() {
		return 'n'
	}
	return 'y'
}

// agrees allows either verdict where Java has none. It throws if the aliases of a field match two fields,
// even in a branch of a union that it would not choose.
func agrees(ours, java byte) bool { return ours == java || java == '?' && ours != 'x' }

func digest(pairs [][2]string) string {
	return fmt.Sprintf("%x\n", sha256.Sum256(fmt.Append(nil, pairs)))
}

func TestVerdictsAreThoseRecordedFromJava(t *testing.T) {
	t.Parallel()
	pairs := generatePairs(recordedPairs)
	file, err := os.ReadFile(recordedFile)
	recorded, current := strings.CutPrefix(string(file), digest(pairs))
	if !current {
		t.Fatalf("%s is not for these pairs (%v); run go test -tags clients,long -run JavaAvro -java.record", recordedFile, err)
	}
	recorded = strings.ReplaceAll(recorded, "\n", "")
	if yes, no := strings.Count(recorded, "y"), strings.Count(recorded, "n"); min(yes, no) < len(pairs)/3 {
		t.Errorf("%d pairs are compatible and %d are not, want at least a third each", yes, no)
	}
	for i, texts := range pairs {
		if got := verdict(texts); !agrees(got, recorded[i]) {
			t.Fatalf("the verdict is %c, and Java's is %c\nreader: %s\nwriter: %s", got, recorded[i], texts[0], texts[1])
		}
	}
}
