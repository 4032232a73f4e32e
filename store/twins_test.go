package store_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

var twinsSeed = flag.Uint64("twins.seed", 0, "the seed of the fast paths' model tests; 0 draws one")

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
	seed := cmp.Or(*twinsSeed, rand.Uint64())
	t.Logf("to repeat these requests: go test -tags long ./store -run '^%s$' -twins.seed=%d", t.Name(), seed)
	w := &twins{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, fast: newConsumer(t), general: newConsumer(t), tables: tables, counts: map[string]int{}}
	w.partitions = partitions(t, w.fast.db, "q", partitionCount)
	w.same("partitions", w.partitions, partitions(t, w.general.db, "q", partitionCount))
	w.exec(`UPDATE queues SET retry_limit = 3, retry_delay_ms = 0, retry_backoff = 0, retry_delay_max_ms = 0, max_deliveries = 0`) // a delay would end at different times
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

const (
	// callers is the number of concurrent calls in a race.
	callers = 4
	// servedInRaces is how many requests of each kind the fast paths must serve in races.
	servedInRaces = 60
)

// delayCommits makes the fast twin's writes to a table slow to commit, so that racing calls overlap
// even on one CPU.
func (w *twins) delayCommits(table string) {
	w.fast.exec(`CREATE FUNCTION delay_commit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.005); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER delay_commit AFTER INSERT OR UPDATE ON ` + table + ` INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay_commit()`)
}

// race makes one call per request at the same time, and returns the results in the order of the
// requests. The model then replays what was served on the general twin, in commit order. The seed
// does not determine which call wins, so a failure in a race may need -count to recur.
func race[Request, Result any](w *twins, requests []Request, call func(Request) (Result, error)) []Result {
	w.t.Helper()
	results, errs := make([]Result, len(requests)), make([]error, len(requests))
	start := make(chan struct{})
	var calls sync.WaitGroup
	for i, r := range requests {
		calls.Go(func() {
			<-start
			results[i], errs[i] = call(r)
		})
	}
	close(start)
	calls.Wait()
	w.must(errors.Join(errs...))
	return results
}

// deal distributes values among the callers at random.
func deal[T any](w *twins, values []T) (hands [callers][]T) {
	for _, v := range values {
		i := w.IntN(callers)
		hands[i] = append(hands[i], v)
	}
	return hands
}

// sortedIndexes returns the indexes of values in ascending order of key.
func sortedIndexes[T any](values []T, key func(T) int64) []int {
	indexes := make([]int, len(values))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(key(values[a]), key(values[b])) })
	return indexes
}

// whileHeld runs a step while the group "g" is paused, or the queue limits its leased messages. A longer
// hold would only add steps, because the fast paths serve neither case.
func (w *twins) whileHeld(step func()) {
	if w.oneIn(2) {
		w.exec(`UPDATE subscriptions SET paused_at = now() WHERE group_name = 'g'`)
	} else {
		w.exec(`UPDATE queues SET max_leased = $1`, pick(w, 2, 7, 100))
	}
	step()
	w.counts["held"]++
	w.exec(`UPDATE subscriptions SET paused_at = NULL; UPDATE queues SET max_leased = 0`)
}

// whileLimited runs a step under limits that the fast paths serve. The rates allow up to 11 jobs at once, and hardly more during the step.
func (w *twins) whileLimited(step func()) {
	w.exec(`UPDATE queues SET max_rate = $1, partition_rate = $2, max_leased_per_partition = $3, max_rate_seconds = 1e8, partition_rate_seconds = 1e8`,
		pick(w, 0, 90, 378), pick(w, 0, 54, 198), pick(w, 0, 0, 2, 4))
	step()
	step()
	levels := both(w, func(c consumer) (string, error) {
		return query[string](w.t, c.pool, `SELECT COALESCE(string_agg(concat_ws(' ', group_name, partition_id, round(level)), ', ' ORDER BY group_name, partition_id), '')
			FROM start_rates`), nil
	})
	w.counts[pickCase(levels != "", "rated", "not rated")]++
	w.exec(`UPDATE queues SET max_rate = 0, partition_rate = 0, max_leased_per_partition = 0; DELETE FROM start_rates`)
}

// cancel cancels a job in both databases.
func (w *twins) cancel(k store.ShareKey, offset int64) {
	was := both(w, func(c consumer) (string, error) {
		return c.db.CancelJob(w.t.Context(), uuid.New(), k, offset, []byte("id"))
	})
	w.counts["cancel "+was]++
}

// canceledRows is a query for newTwins.
const canceledRows = `SELECT * FROM canceled_deliveries ORDER BY 1, 2, 3, 4`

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
