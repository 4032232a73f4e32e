//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/client"
)

// backoff checks retry delays and replays to one group, in a queue that deletes completed jobs. Each
// job fails, snoozes or is dead-lettered for a while, and must then write its result exactly once. A few snooze until the
// end, so that the jobs behind them are trimmed.
type backoff struct {
	*scenario
	pushed []string // written by the one writer
	ending atomic.Bool

	mu   sync.Mutex
	runs map[string]int // guarded by mu
}

const backoffQueue, backoffResults = "backoff", "backoff-results"

func startBackoff(s *scenario) workload {
	b := &backoff{scenario: s, runs: map[string]int{}}
	s.createTopic(backoffResults, 1, nil, nil)
	s.must(s.call(http.MethodPost, "configure", fields{"queue": backoffQueue, "preset": "jobs", "options": fields{
		"dedupWindowSeconds": 86400, "retryDelay": 100, "retryDelayMax": 1000, "retryLimit": 2,
	}}, nil))
	for _, n := range s.site.Nodes { // each worker prefers another broker
		urls := []string{n.url(), s.site.Nodes[0].url(), s.site.Nodes[1].url()}
		s.inEachPeriod("a worker of "+backoffQueue, func(p *loadPeriod) error {
			return s.runWorker(p.ctx, client.WorkerConfig{URLs: urls, Queue: backoffQueue, Concurrency: 2, Lease: p.lease(jobsLease)}, b.handle)
		})
	}
	s.write(200*time.Millisecond, func(r *rand.Rand) error {
		id := fmt.Sprint([]string{"flaky-", "snoozing-", "rejected-", "exhausted-"}[len(b.pushed)%4], len(b.pushed))
		if len(b.pushed)%25 == 0 {
			id = fmt.Sprint("stuck-", len(b.pushed))
		}
		b.pushed = append(b.pushed, id)
		_, err := s.push(backoffQueue, fmt.Sprint(r.IntN(2)), id)
		return err
	})
	s.write(3*time.Second, func(*rand.Rand) error { return b.replay() }) // by now the log has deleted most of them
	return workload{check: b.check, progress: s.written(backoffResults)}
}

func (b *backoff) handle(_ context.Context, job *client.Job) error {
	b.mu.Lock()
	b.runs[job.ID]++
	run := b.runs[job.ID]
	b.mu.Unlock()
	switch kind, _, _ := strings.Cut(job.ID, "-"); {
	case kind == "flaky" && run <= 2, kind == "exhausted" && run <= 4:
		return errors.New("not yet")
	case kind == "snoozing" && run <= 2:
		return client.Snooze(300 * time.Millisecond)
	case kind == "stuck" && !b.ending.Load():
		return client.Snooze(4 * time.Second)
	case kind == "rejected" && run <= 2:
		return client.DeadLetter(errors.New("replay it"))
	}
	job.Push(client.Message{Queue: backoffResults, Payload: []byte(`"` + job.ID + `"`)})
	return nil
}

// replay gives the dead letters back. One that fails stays, and check reports it if it always does.
func (b *backoff) replay() error {
	return b.call(http.MethodPost, "dlq/replay", fields{"queue": backoffQueue}, nil)
}

func (b *backoff) check() (summary string, _ error) {
	b.ending.Store(true)
	unfinished := b.eventually(func() error {
		if err := b.replay(); err != nil {
			return err
		}
		left, err := b.queryInt(`SELECT (SELECT count(*) FROM dead_letters WHERE partition_id = ANY (p.ids))
		                              + (SELECT count(*) FROM dead_segments WHERE partition_id = ANY (p.ids))
		                              + (SELECT count(*) FROM log_segments WHERE partition_id = ANY (p.ids))
		                              + (SELECT count(*) FROM share_retries WHERE partition_id = ANY (p.ids))
		                           FROM (SELECT array_agg(x.id) AS ids FROM log_partitions x, queues q WHERE q.id = x.queue_id AND q.name = $1) p`, backoffQueue)
		if err == nil && left > 0 {
			err = fmt.Errorf("%d rows of jobs, retries and dead letters remain", left)
		}
		return err
	})
	records, err := b.readTopics(backoffResults)
	results := map[string]int{}
	for _, r := range records {
		results[entry(r).ID]++
	}
	var found []string
	for _, id := range b.pushed {
		if results[id] != 1 {
			found = append(found, fmt.Sprintf("%s has %d results", id, results[id]))
		}
	}
	trims, trimsErr := b.queryInt(`SELECT count(*) FROM log_trims t, log_partitions p, queues q WHERE p.id = t.partition_id AND q.id = p.queue_id AND q.name = $1`, backoffQueue)
	return fmt.Sprintf("%d jobs retried or replayed, %d trims", len(b.pushed), trims), errors.Join(unfinished, err, trimsErr, violations(found))
}
