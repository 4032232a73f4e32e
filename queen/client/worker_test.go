//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/client"
)

func succeed(context.Context, *client.Job) error { return nil }

func TestWorkerUsesAllItsHandlers(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		const concurrency = 5
		if kind.unordered {
			c.fill(20, 1)
		} else {
			c.fill(20, concurrency)
		}
		var started journal
		all := make(chan struct{})
		c.start(client.WorkerConfig{Unordered: kind.unordered, Concurrency: concurrency}, func(ctx context.Context, _ *client.Job) error {
			if started.add("") == concurrency {
				close(all)
			}
			select {
			case <-all:
			case <-ctx.Done():
			}
			return nil
		}).drain()
	})
}

type nilError struct{ text string }

func (e *nilError) Error() string { return e.text }

func TestHandlerResultDecidesTheAck(t *testing.T) {
	forEachOrder(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":1}`)
		c.push("a/done", "b/error", "c/panic", "d/dead", "g/exit", "h/timeout", "i/nil")
		var runs journal
		c.start(client.WorkerConfig{Unordered: kind.unordered, JobTimeout: 10 * time.Millisecond}, func(ctx context.Context, job *client.Job) error {
			runs.add(job.Partition)
			switch job.ID[2:] {
			case "error":
				return errors.New("broken \xff\x00")
			case "panic":
				panic("at the disco")
			case "dead":
				return fmt.Errorf("wrapped: %w", client.DeadLetter(errors.New("hopeless")))
			case "exit":
				runtime.Goexit()
			case "timeout":
				<-ctx.Done()
				return ctx.Err()
			case "nil":
				return (*nilError)(nil)
			}
			return nil
		}).drain()
		want(t, "[a b b c c d g g h h i i]", slices.Sorted(strings.FieldsSeq(runs.String())))
		want(t, strings.Join([]string{
			"b/error: broken \ufffd\ufffd", "c/panic: panic: at the disco", "d/dead: wrapped: hopeless",
			"g/exit: the handler called runtime.Goexit", "h/timeout: context deadline exceeded",
			"i/nil: panic: runtime error: invalid memory address or nil pointer dereference",
		}, "|"), strings.Join(slices.Sorted(slices.Values(c.deadLetters())), "|"))
	})
}

func TestOrderedPartitionStopsAtTheFirstJobThatDoesNotComplete(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a", "b", "c", "d", "e")
	var runs journal
	c.start(client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}, Concurrency: 4}, func(_ context.Context, job *client.Job) error {
		switch n := runs.add(job.ID); {
		case n == 2:
			return errors.New("once")
		case job.ID == "d":
			return client.DeadLetter(errors.New("never"))
		}
		return nil
	}).drain()
	want(t, "a b b c d e [d: never]", &runs, c.deadLetters())
}

// A later job must not settle an earlier one: by a cumulative ack, or because it has the same id.
func TestUnorderedJobIsNotCompletedByAnother(t *testing.T) {
	t.Parallel()
	for options, ids := range map[string][]string{`{"ackMode":"cumulative"}`: {"a", "b"}, `{"dedupWindowSeconds":0}`: {"a", "a"}} {
		t.Run(options, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.configure(jobs, options)
			c.push(ids...)
			acked, ack := context.WithCancel(t.Context())
			defer ack()
			url := c.oneBatch(func(r *request) {
				r.pass()
				if r.hasAcks() {
					ack()
				}
			})
			var runs journal
			c.start(client.WorkerConfig{URLs: []string{url}, Unordered: true, Concurrency: 2}, func(_ context.Context, job *client.Job) error {
				runs.add(fmt.Sprint(job.Offset))
				if job.Offset > 0 || job.Attempt > 1 {
					return nil
				}
				select { // give the second job time to overtake, which it must not
				case <-acked.Done():
				case <-time.After(300 * time.Millisecond):
				}
				return errors.New("once")
			}).drain()
			want(t, "[0 0 1]", slices.Sorted(strings.FieldsSeq(runs.String())))
		})
	}
}

func TestWorkerMovesToAnotherBrokerAndResendsItsAcks(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("a", "b", "c")
		var runs journal
		loseResponse := func(r *request) {
			r.URL.Path, r.URL.RawQuery, r.RequestURI = "/api/v1/ack/batch", "", "/api/v1/ack/batch" // the lease of a lost pop would last an hour
			r.loseResponse()
		}
		urls := []string{c.refusingURL(), c.once((*request).hasAcks, (*request).drop), c.once((*request).hasAcks, loseResponse)}
		c.start(client.WorkerConfig{URLs: urls, Unordered: kind.unordered}, func(_ context.Context, job *client.Job) error {
			runs.add(job.ID)
			return nil
		}).drain()
		want(t, "[a b c]", slices.Sorted(strings.FieldsSeq(runs.String())))
	})
}

func TestWorkerHoldsFewJobsOfALargeBacklog(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.fill(5000, 4)
		// Acks fail while jobs are instant, so only the worker's limits stop it from taking everything.
		var handled atomic.Int64
		refused := make(chan struct{}, 100)
		url := c.gateway(func(r *request) {
			if r.hasAcks() {
				refused <- struct{}{}
				r.drop()
			}
			r.pass()
		})
		w := c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered, Concurrency: 32, ShutdownTimeout: 1}, func(context.Context, *client.Job) error {
			handled.Add(1)
			return nil
		})
		for range 7 {
			await(t, refused)
		}
		w.stop()
		if handled.Load() > 2500 {
			t.Errorf("the worker took %d jobs without acknowledging one", handled.Load())
		}
	})
}

func TestJobsThatWaitBehindASlowOneGoToAnotherWorker(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("slow", "a", "b")
	started, finish := make(chan struct{}), make(chan struct{})
	slow := c.start(client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}, Unordered: true}, func(ctx context.Context, _ *client.Job) error {
		close(started)
		select {
		case <-finish:
		case <-ctx.Done():
		}
		return nil
	})
	await(t, started)
	c.start(client.WorkerConfig{}, succeed).awaitPending(1)
	close(finish)
	slow.drain()
}

func TestJobThatArrivesDuringASlowOneGoesToAnotherWorker(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.fill(100, 1) // instant jobs, after which the worker prefetches
	started, finish := make(chan struct{}), make(chan struct{})
	busy := c.start(client.WorkerConfig{Unordered: true}, func(ctx context.Context, job *client.Job) error {
		if job.ID == "slow" {
			close(started)
			select {
			case <-finish:
			case <-ctx.Done():
			}
		}
		return nil
	})
	busy.awaitPending(0)
	c.push("slow")
	await(t, started)
	c.push("a")
	c.start(client.WorkerConfig{}, succeed).awaitPending(1)
	close(finish)
	busy.drain()
}

func TestWorkerStopsWhenIdle(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.fill(50, 2)
	must(t, c.start(client.WorkerConfig{Concurrency: 8, IdleTimeout: time.Millisecond}, succeed).wait())
	want(t, "0", c.pending())
}

// A broker serves a pop that waits from its ready set, which may lag until the next scan.
func TestOnlyAPopThatDoesNotWaitShowsThatAWorkerIsIdle(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	url := c.gateway(func(r *request) {
		if wait, _ := strconv.Atoi(r.URL.Query().Get("timeout")); r.is("pop") && wait > 0 {
			<-time.After(time.Duration(wait) * time.Millisecond)
			r.respond(http.StatusOK, `{"success":true,"messages":[]}`)
			return
		}
		r.pass()
	})
	must(t, c.start(client.WorkerConfig{URLs: []string{url}, IdleTimeout: 200 * time.Millisecond}, succeed).wait())
	want(t, "0", c.pending())
}

func TestErrorsThatARetryCannotFixEndRun(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	c.start(client.WorkerConfig{}, succeed).drain()
	answering := func(status int, body string) []string {
		return []string{c.gateway(func(r *request) { r.respond(status, body) })}
	}
	for text, cfg := range map[string]client.WorkerConfig{
		"ordered":                      {Unordered: true},
		"wrong password":               {URLs: answering(401, `{"error":"wrong password","code":"unauthorized"}`)},
		"may not read":                 {URLs: answering(403, `{"error":"may not read","code":"forbidden"}`)},
		"404 Not Found":                {URLs: answering(404, "<html>")},
		"decode the broker's response": {URLs: answering(200, "{}")},
	} {
		if err := c.start(cfg, succeed).wait(); err == nil || !strings.HasPrefix(err.Error(), `work on queue "jobs": `) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
}

func TestNewWorkerNamesTheInvalidField(t *testing.T) {
	t.Parallel()
	urls := []string{"http://127.0.0.1:6632"}
	for text, cfg := range map[string]client.WorkerConfig{
		"URLs is empty":     {Queue: "q"},
		"must be a URL":     {URLs: []string{"localhost"}, Queue: "q"},
		"Queue is empty":    {URLs: urls},
		"Concurrency is -1": {URLs: urls, Queue: "q", Concurrency: -1},
		"Lease is 30ns":     {URLs: urls, Queue: "q", Lease: 30},
		"not be negative":   {URLs: urls, Queue: "q", JobTimeout: -1},
		"handler is nil":    {URLs: urls, Queue: "q"},
	} {
		handler := succeed
		if text == "handler is nil" {
			handler = nil
		}
		if _, err := client.NewWorker(cfg, handler); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
}
