//go:build long || cluster

package chaos

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// steadyJobs pushes, pops and completes one job after another at each of some brokers, and checks their fate.
type steadyJobs struct {
	t         *testing.T
	mayFail   atomic.Bool
	completed []atomic.Int64 // by client
	pause     atomic.Int64   // the longest time of a request
	stopping  atomic.Bool
	running   sync.WaitGroup
	pushed    sync.Map // ids
	done      sync.Map // id → whether its ack was confirmed
}

const steadyQueue = "steady"

func startSteadyJobs(t *testing.T, clients ...*client.Client) *steadyJobs {
	j := &steadyJobs{t: t, completed: make([]atomic.Int64, len(clients))}
	t.Cleanup(j.running.Wait)
	for i, c := range clients {
		j.running.Go(func() {
			for n := 0; t.Context().Err() == nil; n++ {
				j.step(t.Context(), c, i, fmt.Sprint(i, "-", n))
			}
		})
	}
	j.awaitProgress()
	return j
}

func (j *steadyJobs) try(request func() error) bool {
	began, excused := time.Now(), j.mayFail.Load()
	err := request()
	j.pause.Store(max(j.pause.Load(), int64(time.Since(began))))
	if err != nil && !excused && !j.mayFail.Load() && j.t.Context().Err() == nil {
		j.t.Error(err)
	}
	return err == nil || j.t.Context().Err() != nil
}

func (j *steadyJobs) step(ctx context.Context, c *client.Client, number int, id string) {
	for stored := j.stopping.Load(); !stored; {
		j.pushed.Store(id, true)
		stored = j.try(func() error {
			_, err := c.Push(ctx, fmt.Appendf(nil, `{"queue":%q,"transactionId":%q,"payload":1}`, steadyQueue, id))
			return err
		})
	}
	var batch api.Batch
	j.try(func() (err error) {
		batch, err = c.AckAndPop(ctx, steadyQueue, "", url.Values{"ordered": {"false"}, "leaseSeconds": {"5"}, "wait": {"true"}, "timeout": {"100"}})
		return err
	})
	for _, m := range batch.Messages {
		j.try(func() error {
			j.done.LoadOrStore(*m.TransactionID, false)
			results, err := c.Ack(ctx, m.Ack("completed"))
			if err == nil && results[0].Success {
				j.completed[number].Add(1)
				before, _ := j.done.Swap(*m.TransactionID, true)
				if before == true {
					j.t.Errorf("job %s was completed twice", *m.TransactionID)
				}
			}
			return err
		})
	}
}

func (j *steadyJobs) awaitProgress() {
	j.t.Helper()
	for i := range j.completed {
		before := j.completed[i].Load()
		poll.Until(j.t, "jobs are completed", func() bool { return j.completed[i].Load() > before+20 })
	}
}

// survive requires that jobs go on during a fault. It only logs the pause, whose limit package peerlink tests.
func (j *steadyJobs) survive(name string, fault, repair func()) {
	j.t.Helper()
	j.mayFail.Store(true)
	j.pause.Store(0)
	fault()
	j.awaitProgress()
	j.t.Logf("%s: the slowest request took %v", name, time.Duration(j.pause.Load()))
	repair()
	j.awaitProgress()
	j.mayFail.Store(false)
}

// finish requires that every job was delivered.
func (j *steadyJobs) finish() {
	j.stopping.Store(true)
	poll.NoError(j.t, "all jobs are delivered", func() error {
		for id := range j.pushed.Range {
			if _, delivered := j.done.Load(id); !delivered {
				return fmt.Errorf("job %s is missing", id)
			}
		}
		return nil
	})
}

var forwardedCount = regexp.MustCompile(`(?m)^queen_http_forwarded_total .*`)

// awaitForwarding waits until each broker forwards another request.
func awaitForwarding(t *testing.T, brokers ...*client.Client) {
	t.Helper()
	for _, c := range brokers {
		count := func() string {
			metrics, err := c.Do(t.Context(), http.MethodGet, "/metrics", nil)
			if err != nil {
				t.Fatal(err)
			}
			return string(forwardedCount.Find(metrics))
		}
		before := count()
		poll.Until(t, "the broker forwards", func() bool { return count() != before })
	}
}

func newAPIClient(t *testing.T, cfg client.Config) *client.Client {
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}
