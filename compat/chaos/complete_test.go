//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	countsQueue      = "counts"
	countsPartitions = 3
	countsKeys       = 2 * countsPartitions
	countsPause      = 700 * time.Millisecond // between calls of pushNext

	// A job's counter is the number of its rows. If attempts updated one row, its lock and serialization
	// failures would keep them apart, and hide a fault of queen.complete.
	countsTable = `CREATE TABLE public.counts (position bigserial PRIMARY KEY, job_order text, job integer)`
)

// countsOrders has the order of each group, which is also the end of its name.
var countsOrders = []string{"partition", "key", "none"}

// counting checks queen.complete. In each group, every job adds 1 to its counter in a transaction that completes it.
type counting struct {
	*scenario
	keys     []int       // of each job that was pushed; written by one goroutine at a time
	overtime atomic.Bool // mishaps continue under the light load

	stopWorkers context.CancelFunc
	workers     sync.WaitGroup

	mu   sync.Mutex
	seen map[string]int // guarded by mu: how often each case has happened
}

func startCounting(s *scenario) workload {
	w := &counting{scenario: s, seen: map[string]int{}}
	s.must(s.exec(countsTable))
	s.createTopic(countsQueue, countsPartitions, nil, fields{"dedupWindowSeconds": 86400, "retryLimit": 1000000, "retryDelay": 500})
	s.write(countsPause, w.pushNext)
	ctx, stop := context.WithCancel(s.ctx)
	w.stopWorkers = stop
	for _, order := range countsOrders {
		for _, work := range []func(*counter, context.Context, *rand.Rand) error{(*counter).popAndCount, (*counter).popAndCount, (*counter).runGoWorker} {
			c := &counter{counting: w, order: order}
			s.Cleanup(func() { w.workers.Wait(); c.disconnect() })
			s.repeat(ctx, &w.workers, 100*time.Millisecond, func(r *rand.Rand) error { return work(c, ctx, r) })
		}
	}
	return workload{check: w.check, progress: func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return min(w.seen["order partition"], w.seen["order key"], w.seen["order none"])
	}}
}

// pushNext pushes a few jobs of one key, one at a time, so that a retry cannot change their order. A job's id is its number.
func (w *counting) pushNext(r *rand.Rand) error {
	key := r.IntN(countsKeys)
	for range 1 + r.IntN(3) {
		item := fields{"queue": countsQueue, "partition": fmt.Sprint(key % countsPartitions), "key": fmt.Sprint(key), "transactionId": fmt.Sprint(len(w.keys)), "payload": 1}
		w.keys = append(w.keys, key)
		if err := w.call(http.MethodPost, "push", fields{"items": []fields{item}}, nil); err != nil {
			return err
		}
	}
	return nil
}

// statusAfterCommit returns the ack of a job that is known to have counted, or "" for none. Only a broker
// can finish the jobs for which it is not completed, however often they are delivered.
func statusAfterCommit(id string) string {
	job, _ := strconv.Atoi(id)
	return []string{"", "failed", "dlq", "completed"}[min(job%12, 3)]
}

func (w *counting) note(cases ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range cases {
		w.seen[c]++
	}
}

// missing returns the cases that a run must cover, and that have not happened yet.
func (w *counting) missing() []string {
	cases := []string{"QJ001", "QJ002", "QJ003", "complete", "complete_batch", "client.Complete", "then no ack", "then failed", "then dlq"}
	for _, m := range mishaps {
		cases = append(cases, m.String())
	}
	for _, order := range countsOrders {
		for _, level := range isolationLevels {
			cases = append(cases, order+" at "+level)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(cases, func(c string) bool { return w.seen[c] > 0 })
}

// cover adds jobs and mishaps until all cases have happened. A short run with many faults may have missed some.
func (w *counting) cover() error {
	w.overtime.Store(true)
	defer w.overtime.Store(false)
	for began, r := time.Now(), w.random(); ; {
		missing := w.missing()
		if len(missing) == 0 {
			return nil
		}
		if !wait(w.ctx, r, countsPause/2) || time.Since(began) > progressTimeout {
			return fmt.Errorf("these cases never happened: %q", missing)
		}
		if err := w.pushNext(r); err != nil {
			return err
		}
	}
}

func (w *counting) check() (summary string, _ error) {
	coverErr := w.cover()
	var drainErr error
	for _, order := range countsOrders {
		drainErr = errors.Join(drainErr, (&jobs{scenario: w.scenario}).awaitFinished(&jobStage{queue: countsQueue, group: "counts-" + order}))
	}
	w.stopWorkers()
	w.workers.Wait() // a frozen worker may still commit
	letterErr := w.eventually(func() error {
		letters, err := deadLetters[received](w.scenario, countsQueue)
		if err == nil && len(letters) > 0 {
			err = fmt.Errorf("%d dead letters remain, the first of job %s in %s", len(letters), letters[0].TransactionID, letters[0].ConsumerGroup)
		}
		return err
	})
	summary = fmt.Sprintf("%d jobs in each of %d groups", len(w.keys), len(countsOrders))
	for _, c := range slices.Sorted(maps.Keys(w.seen)) {
		summary += fmt.Sprintf(", %s: %d", c, w.seen[c])
	}
	return summary, errors.Join(w.compareCounts(), drainErr, letterErr, coverErr)
}

// compareCounts requires that each job has counted once, in its group's order. Only the table tells which attempts
// have committed, because a fault can lose the response to a commit, or the commit itself.
func (w *counting) compareCounts() error {
	conn, err := w.site.connect(w.ctx)
	if err != nil {
		return err
	}
	defer conn.Close(w.ctx)
	// The lock waits for transactions whose client has disconnected.
	if _, err := conn.Exec(w.ctx, `BEGIN; LOCK counts`); err != nil {
		return err
	}
	var found []string
	for _, order := range countsOrders {
		rows, _ := conn.Query(w.ctx, `SELECT job FROM counts WHERE job_order = $1 ORDER BY position`, order)
		counted, err := pgx.CollectRows(rows, pgx.RowTo[int])
		if err != nil {
			return err
		}
		counts, last := make([]int, len(w.keys)), map[int]int{}
		for _, job := range counted {
			counts[job]++
			sequence := w.keys[job]
			if order == "partition" {
				sequence %= countsPartitions
			}
			if order != "none" && job < last[sequence] {
				found = append(found, fmt.Sprintf("order %s: job %d has counted after job %d", order, job, last[sequence]))
			}
			last[sequence] = job
		}
		for job, n := range counts {
			if n != 1 {
				found = append(found, fmt.Sprintf("order %s: job %d has counted %d times", order, job, n))
			}
		}
	}
	return violations(found)
}
