//go:build release

package client_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// untilCanceled returns a handler that blocks a job's first run until its context ends, and
// completes later runs.
func untilCanceled() (handler client.Handler, started <-chan struct{}, cause <-chan error) {
	began, causes := make(chan struct{}), make(chan error, 1)
	var first atomic.Bool
	return func(ctx context.Context, _ *client.Job) error {
		if !first.CompareAndSwap(false, true) {
			return nil
		}
		close(began)
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return ctx.Err()
	}, began, causes
}

func TestWorkerExtendsTheLeaseOfALongJob(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("a")
		extended := make(chan struct{}, 100)
		url := c.gateway(func(r *request) {
			if !r.is("lease") {
				r.pass()
				return
			}
			response := httptest.NewRecorder()
			r.serveTo(response)
			r.respond(response.Code, response.Body.String())
			if strings.Contains(response.Body.String(), `"success":true`) {
				extended <- struct{}{}
			}
		})
		// A stalled machine can lose a lease. The job then runs again, until one run outlasts it.
		c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered, Lease: time.Second}, func(ctx context.Context, _ *client.Job) error {
			for range 4 {
				select {
				case <-extended:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			return nil
		}).drain()
	})
}

func TestHandlerIsCanceledWhenTheBrokerEndsItsLease(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":0}`)
		c.push("a")
		// The seek happens during the first extension, long before the lease would expire.
		seek := sync.OnceFunc(func() { ok(c.Seek(t.Context(), group, jobs, api.SeekRequest{ToStart: true})) })
		url := c.gateway(func(r *request) {
			if r.is("lease") {
				seek()
			}
			r.pass()
		})
		handler, _, cause := untilCanceled()
		w := c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered, Lease: 3 * time.Second}, handler)
		want(t, client.ErrLeaseLost.Error(), await(t, cause))
		w.drain()
		want(t, "[]", c.deadLetters())
	})
}

func TestHandlerIsCanceledWhenOnePartitionOfItsLeaseIsLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("p/a", "q/a")
	var pops journal
	url := c.gateway(func(r *request) {
		if r.is("pop") && pops.add("") == 1 {
			r.URL.RawQuery = "consumerGroup=g&partitions=2&leaseSeconds=3600"
		}
		r.pass()
	})
	started, cause := make(chan struct{}, 2), make(chan error, 2)
	var runs journal
	handler := func(ctx context.Context, _ *client.Job) error {
		if runs.add("") <= 2 {
			started <- struct{}{}
			<-ctx.Done()
			cause <- context.Cause(ctx)
		}
		return ctx.Err()
	}
	extend := make(chan struct{})
	w := c.startWith(client.WorkerConfig{URLs: []string{url}, Concurrency: 2}, handler, func(w *client.Worker, ctx context.Context) error {
		return client.RunAndExtend(ctx, w, extend)
	})
	await(t, started)
	await(t, started)
	ok(c.Seek(t.Context(), group, jobs, api.SeekRequest{ToStart: true, Partition: "p"}))
	close(extend)
	for range 2 {
		want(t, client.ErrLeaseLost.Error(), await(t, cause))
	}
	w.drain()
}

func TestHandlerIsCanceledWhenNoBrokerAnswersUntilItsLeaseExpires(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	var down atomic.Bool
	url := c.gateway(func(r *request) {
		if down.Load() {
			<-r.Context().Done()
			return
		}
		r.pass()
	})
	handler, started, cause := untilCanceled()
	w := c.start(client.WorkerConfig{URLs: []string{url}, Lease: time.Second}, handler)
	await(t, started)
	down.Store(true)
	want(t, client.ErrLeaseLost.Error(), await(t, cause))
	down.Store(false)
	w.drain()
}

func TestShutdownFinishesRunningJobsAndReturnsTheOthers(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":0}`)
		c.push("a", "b", "c")
		var runs journal
		worker := make(chan *running, 1)
		w := c.start(client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}, Unordered: kind.unordered, ShutdownTimeout: time.Hour},
			func(ctx context.Context, job *client.Job) error {
				runs.add(job.ID)
				(<-worker).cancel()
				return ctx.Err()
			})
		worker <- w
		must(t, w.wait())
		want(t, "a 2", &runs, c.pending())
		c.start(client.WorkerConfig{}, succeed).drain() // the leases would last an hour
		want(t, "[]", c.deadLetters())
	})
}

func TestShutdownTimeoutCancelsHandlersWithoutCountingAFailure(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("a")
	handler, started, cause := untilCanceled()
	w := c.start(client.WorkerConfig{ShutdownTimeout: time.Millisecond}, handler)
	await(t, started)
	w.stop()
	want(t, client.ErrShutdown.Error()+" 1", await(t, cause), c.pending())
	c.start(client.WorkerConfig{}, succeed).drain()
	want(t, "[]", c.deadLetters())
}
