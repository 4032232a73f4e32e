//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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

func TestEachSuspectRunsAloneAtOneOfSeveralWorkers(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("p/suspect1", "p/suspect2", "p/suspect3")
		c.expire(kind, "p", 3, 3)
		c.push("p/a", "p/b")
		c.fill(200, 5)
		var runs journal
		var workers []*running
		for range 3 {
			url, leased := c.leasedJobs()
			workers = append(workers, c.start(client.WorkerConfig{URLs: []string{url}, Concurrency: 4}, func(_ context.Context, job *client.Job) error {
				if strings.Contains(job.ID, "suspect") {
					c.pending() // takes a round trip, in which the worker could pop
					runs.add(fmt.Sprintf("%s:%d:%d", job.ID, job.Attempt, leased()))
				}
				return nil
			}))
		}
		for _, w := range workers {
			w.drain()
		}
		want(t, "[p/suspect1:4:1 p/suspect2:4:1 p/suspect3:4:1]", slices.Sorted(strings.FieldsSeq(runs.String())))
	})
}

func TestTwoExpiredLeasesMakeASuspectOnlyBeforeALastDelivery(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		for maxDeliveries, alone := range map[int]bool{3: true, 4: false} {
			c.configure(jobs, fmt.Sprintf(`{"maxDeliveries":%d}`, maxDeliveries))
			c.push(fmt.Sprint("p/", maxDeliveries))
			c.expire(kind, "p", 1, 2)
			log := make(logLines, 100)
			c.start(client.WorkerConfig{Logger: log.logger()}, func(context.Context, *client.Job) error {
				return client.DeadLetter(nil)
			}).drain()
			line := <-log
			for !strings.Contains(line, "runs alone") && !strings.Contains(line, "job failed") {
				line = <-log
			}
			want(t, fmt.Sprint(alone), strings.Contains(line, "runs alone"))
		}
	})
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

//tier:gate
func TestSuspectWaitsInTheQueueUntilTheWorkerIsEmpty(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		c.push("q/later")
		w.finishLong()
		w.drain()
		want(t, "q/long:1 p/suspect:4 q/later:1", &w.runs)
	})
}

func TestDrainingWorkerResumesOnceAnotherHasRunTheSuspect(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		for c.pending() > 1 { // the draining worker leases the suspect for a moment now and then
			must(t, c.start(client.WorkerConfig{IdleTimeout: time.Millisecond}, succeed).wait())
		}
		c.push("r/later")
		w.awaitPending(1)
		w.finishLong()
		w.drain()
		want(t, "r/later:1 q/long:1", &w.runs)
	})
}

func TestShutdownLeavesAWaitingSuspectInTheQueue(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		w.cancel()
		w.finishLong()
		must(t, w.wait())
		m := ok(c.Pop(t.Context(), jobs, "p", url.Values{"consumerGroup": {group}})).Messages[0]
		want(t, "q/long:1 4 3", &w.runs, m.DeliveryCount, m.ExpiredLeases)
	})
}

func TestIdleTimeoutWaitsForTheJobsBesideASuspect(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("p/suspect", "q/a")
	c.expire(groupKind{}, "p", 1, 3)
	held := ok(c.Pop(t.Context(), jobs, "q", url.Values{"consumerGroup": {group}})).Messages[0]
	must(t, c.start(client.WorkerConfig{IdleTimeout: time.Nanosecond}, func(_ context.Context, job *client.Job) error {
		if job.ID == "p/suspect" {
			ok(c.Ack(t.Context(), held.Ack("retry")))
		}
		return nil
	}).wait())
	want(t, "0", c.pending())
}

func TestJobThatFailsOrWaitsIsNoLongerASuspect(t *testing.T) {
	t.Parallel()
	for name, result := range map[string]error{"fail": errors.New("no"), "snooze": client.Snooze(0), "postpone": client.Postpone(0)} {
		t.Run(name, func(t *testing.T) {
			forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
				c.configure(jobs, `{"maxDeliveries":7}`)
				c.push("p/a")
				c.expire(kind, "p", 1, 3)
				var runs journal
				log := make(logLines, 100)
				c.start(client.WorkerConfig{Logger: log.logger()}, func(context.Context, *client.Job) error {
					if runs.add("") < 4 { // the fourth run is the last delivery, unless it was postponed
						return result
					}
					return nil
				}).drain()
				log.await(t, `runs alone, because its leases keep expiring" queue=jobs id=p/a`)
				for range len(log) {
					if line := <-log; strings.Contains(line, "runs alone") {
						t.Error(line)
					}
				}
			})
		})
	}
}
