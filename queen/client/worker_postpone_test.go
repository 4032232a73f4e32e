//go:build release

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"queenmq/queen/client"
)

// attempts returns a handler that records each run as ID:ATTEMPT, and then calls next.
func attempts(runs *journal, next client.Handler) client.Handler {
	return func(ctx context.Context, job *client.Job) error {
		runs.add(fmt.Sprint(job.ID, ":", job.Attempt))
		return next(ctx, job)
	}
}

func TestPostponedJobDoesNotUseUpItsDeliveries(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"maxDeliveries":1}`)
		c.push("a")
		var runs, count journal
		c.start(client.WorkerConfig{Unordered: kind.unordered}, attempts(&runs, func(context.Context, *client.Job) error {
			if n := count.add(""); n < 4 {
				return fmt.Errorf("wrapped: %w", client.Postpone(time.Duration(n-2)*time.Millisecond))
			}
			return nil
		})).drain()
		want(t, "a:1 a:1 a:1 a:1 []", &runs, c.deadLetters())
	})
}

func TestJobPostponedWithoutADelayLetsTheOthersRun(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, -time.Hour} {
		c := newCluster(t)
		c.push("p/waits", "p/a", "p/b")
		url := c.gateway(func(r *request) {
			if strings.Count(r.body, `"postpone"`) != strings.Count(r.body, `"delayMs":1`) {
				t.Errorf("postponed without a delay: %s", r.body)
			}
			if r.is("pop") { // as for jobs that are too slow to be prefetched
				query := r.URL.Query()
				query.Set("batch", "1")
				r.URL.RawQuery = query.Encode()
			}
			r.pass()
		})
		var others journal
		c.start(client.WorkerConfig{URLs: []string{url}, Unordered: true}, func(_ context.Context, job *client.Job) error {
			if job.ID != "p/waits" {
				others.add(job.ID)
			} else if others.String() != "p/a p/b" && !t.Failed() {
				return client.Postpone(delay)
			}
			return nil
		}).drain()
	}
}

func TestJobPostponedByAStoppingWorkerKeepsItsExpiredLeases(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("p/a")
		c.expire(kind, "p", 1, 1)
		worker := make(chan *running, 1)
		w := c.start(client.WorkerConfig{}, func(context.Context, *client.Job) error {
			(<-worker).cancel() // as queen work does if it cannot start the program
			return client.Postpone(0)
		})
		worker <- w
		must(t, w.wait())
		m := ok(c.Pop(t.Context(), jobs, "p", url.Values{"consumerGroup": {group}, "wait": {"true"}})).Messages[0]
		want(t, "2 1", m.DeliveryCount, m.ExpiredLeases)
	})
}

func TestJobsBehindAFailingOneKeepTheirDeliveries(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":2}`)
	c.push("a", "b", "c")
	var runs journal
	c.start(client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}}, attempts(&runs, func(_ context.Context, job *client.Job) error {
		if job.ID == "a" {
			return errors.New("no")
		}
		return nil
	})).drain()
	want(t, "a:1 a:2 a:3 b:1 c:1", &runs)
}

func TestStoppingWorkerGivesBackALastDelivery(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"maxDeliveries":1}`)
		c.push("a", "b")
		worker := make(chan *running, 1)
		url := c.once(func(r *request) bool { return r.is("pop") && r.hasAcks() }, func(r *request) {
			(<-worker).cancel()
			r.pass()
		})
		var runs journal
		w := c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered}, attempts(&runs, succeed))
		worker <- w
		must(t, w.wait())
		want(t, "a:1", &runs)
		c.start(client.WorkerConfig{}, attempts(&runs, succeed)).drain()
		want(t, "a:1 b:1 []", &runs, c.deadLetters())
	})
}

func TestShutdownDuringALastDeliveryDoesNotCount(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"maxDeliveries":1}`)
		c.push("a")
		var runs journal
		handler, started, _ := untilCanceled()
		w := c.start(client.WorkerConfig{Unordered: kind.unordered, ShutdownTimeout: time.Millisecond}, attempts(&runs, handler))
		await(t, started)
		w.stop()
		c.start(client.WorkerConfig{}, attempts(&runs, succeed)).drain()
		want(t, "a:1 a:1 []", &runs, c.deadLetters())
	})
}

func TestAcksBehindAFailureAreNotSplitFromIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.fill(900, 3) // two partitions have more acks than one request takes
	var pops, acks journal
	failed := make(chan struct{}, 3)
	url := c.gateway(func(r *request) {
		switch {
		case r.is("pop") && pops.add("") == 1:
			r.URL.RawQuery = "consumerGroup=g&batch=900&partitions=3&leaseSeconds=3600"
		case r.hasAcks() && acks.add("") == 1: // let the others queue up
			for range cap(failed) {
				<-failed
			}
		case r.hasAcks() && strings.Count(r.body, `"postpone"`) != 299*strings.Count(r.body, `"retry"`):
			t.Errorf("a request has the acks of %d jobs that did not start", strings.Count(r.body, `"postpone"`))
		}
		r.pass()
	})
	must(t, c.start(client.WorkerConfig{URLs: []string{url}, Concurrency: 3, IdleTimeout: time.Millisecond}, func(context.Context, *client.Job) error {
		failed <- struct{}{}
		return client.Snooze(time.Hour)
	}).wait())
}
