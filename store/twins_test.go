package store_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
)

// twins is the fixture of the fast paths' model tests: two databases with the same history. One
// gets each request on the fast path, and the other in the general function. Their results and
// tables must stay equal.
type twins struct {
	*rand.Rand
	t             *testing.T
	fast, general consumer
	partitions    []int64
	tables        []string
	counts        map[string]int
}

// newTwins creates the queue "q" in both databases. tables lists the queries to compare.
func newTwins(t *testing.T, partitionCount int, tables ...string) *twins {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	w := &twins{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, fast: newConsumer(t), general: newConsumer(t), tables: tables, counts: map[string]int{}}
	w.partitions = partitions(t, w.fast.db, "q", partitionCount)
	w.same("partitions", w.partitions, partitions(t, w.general.db, "q", partitionCount))
	return w
}

func (w *twins) same(what string, fast, general any) {
	w.t.Helper()
	if a, b := fmt.Sprintf("%+v", fast), fmt.Sprintf("%+v", general); a != b {
		w.t.Fatalf("%s differs after %v\nfast:    %s\ngeneral: %s", what, w.counts, a, b)
	}
}

func (w *twins) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// both runs f on both databases, and returns its result, which must be the same.
func both[T any](w *twins, f func(consumer) (T, error)) T {
	w.t.Helper()
	a, errA := f(w.fast)
	b, errB := f(w.general)
	w.same("error", errA, errB)
	w.same("result", a, b)
	return a
}

func (w *twins) exec(sql string, args ...any) {
	w.t.Helper()
	w.fast.exec(sql, args...)
	w.general.exec(sql, args...)
}

// oneIn is true with a probability of 1/n.
func (w *twins) oneIn(n int) bool { return w.IntN(n) == 0 }

func pick[T any](w *twins, values ...T) T { return values[w.IntN(len(values))] }

var timestampText = regexp.MustCompile(`"\d{4}-\d\d-\d\dT[^"]*"`)

// compareTables compares the rows. Times count only by how many hours they lie ahead.
func (w *twins) compareTables() {
	w.t.Helper()
	var parts []string
	for _, table := range w.tables {
		parts = append(parts, `(SELECT COALESCE(string_agg(to_jsonb(r)::text, E'\n'), '') FROM (`+table+`) r)`)
	}
	rows := func(c consumer) []string {
		return strings.Split(timestampText.ReplaceAllStringFunc(query[string](w.t, c.pool, `SELECT concat_ws(E'\n', `+strings.Join(parts, ",")+`)`), func(text string) string {
			at, err := time.Parse(time.RFC3339Nano, strings.Trim(text, `"`))
			w.must(err)
			return max(time.Until(at), 0).Round(time.Hour).String()
		}), "\n")
	}
	a, b := rows(w.fast), rows(w.general)
	for i := range min(len(a), len(b)) {
		w.same("a row", a[i], b[i])
	}
	w.same("the number of rows", len(a), len(b))
}

// until runs steps until each case was counted at least n times.
func (w *twins) until(n int, cases []string, step func()) {
	w.t.Helper()
	for steps := 0; len(cases) > 0; steps++ {
		if steps == 20_000 {
			w.t.Fatalf("%q was not reached often enough: %v", cases[0], w.counts)
		}
		step()
		w.compareTables()
		for len(cases) > 0 && w.counts[cases[0]] >= n {
			cases = cases[1:]
		}
	}
	w.t.Log(w.counts)
}
