//go:build long

package client_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/queen/client"
)

// expire leases the n jobs of a partition the given number of times, and lets each lease
// expire. It returns once they are available again.
func (c *cluster) expire(kind groupKind, partition string, n, times int) {
	query := url.Values{"consumerGroup": {group}, "ordered": {fmt.Sprint(!kind.unordered)}, "batch": {fmt.Sprint(n)}, "wait": {"true"}, "leaseSeconds": {"1"}}
	for range times {
		want(c.t, fmt.Sprint(n), len(ok(c.Pop(c.t.Context(), jobs, partition, query)).Messages))
	}
	query.Set("leaseSeconds", "3600")
	for _, m := range ok(c.Pop(c.t.Context(), jobs, partition, query)).Messages {
		ok(c.Ack(c.t.Context(), m.Ack("postpone")))
	}
}

// leasedJobs returns a gateway for one worker, and a function that counts the jobs that the worker
// has popped and not yet acknowledged.
func (c *cluster) leasedJobs() (url string, count func() int) {
	var leased atomic.Int64
	return c.oneBatch(func(r *request) {
		response := httptest.NewRecorder()
		r.serveTo(response)
		leased.Add(int64(strings.Count(response.Body.String(), `"deliveryCount"`) - strings.Count(r.body, `"status"`)))
		r.respond(response.Code, response.Body.String())
	}), func() int { return int(leased.Load()) }
}

// drainingWorker is a worker that runs the job "long", and has postponed a suspect.
type drainingWorker struct {
	*running
	runs       journal
	finishLong func()
}

func startDraining(c *cluster, kind groupKind) *drainingWorker {
	c.push("p/suspect")
	c.expire(kind, "p", 1, 3)
	held := ok(c.Pop(c.t.Context(), jobs, "p", url.Values{"consumerGroup": {group}})).Messages[0]
	c.push("q/long")
	started, postponed := make(chan struct{}), make(chan struct{})
	notePostponed := sync.OnceFunc(func() { close(postponed) })
	gateway := c.gateway(func(r *request) {
		r.pass()
		if strings.Contains(r.body, "postpone") {
			notePostponed()
		}
	})
	long, finishLong := context.WithCancel(c.t.Context())
	w := &drainingWorker{finishLong: finishLong}
	w.running = c.start(client.WorkerConfig{URLs: []string{gateway}, Concurrency: 4}, func(_ context.Context, job *client.Job) error {
		if job.ID == "q/long" {
			close(started)
			<-long.Done()
		}
		w.runs.add(fmt.Sprint(job.ID, ":", job.Attempt))
		return nil
	})
	await(c.t, started)
	ok(c.Ack(c.t.Context(), held.Ack("postpone")))
	await(c.t, postponed)
	return w
}

func TestSuspectWaitsInTheQueueUntilTheWorkerIsEmpty(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		c.push("q/later")
		w.finishLong()
		w.drain()
		want(t, "q/long:1 p/suspect:4 q/later:1", &w.runs)
	})
}
