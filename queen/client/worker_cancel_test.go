//go:build release

package client_test

import (
	"context"
	"errors"
	"net/url"
	"testing"

	"queenmq/queen/client"
)

func (c *cluster) cancelJob(id string) {
	want(c.t, "running", ok(c.CancelJob(c.t.Context(), jobs, id, url.Values{"consumerGroup": {group}})).PreviousState)
}

func TestCancelEndsOnlyThatHandler(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("a", "b", "c", "d")
		var ran journal
		started, cause := make(chan struct{}), make(chan error, 1)
		gateway := c.oneBatch(func(r *request) { r.pass() })
		extend := make(chan struct{})
		w := c.startWith(client.WorkerConfig{URLs: []string{gateway}, Concurrency: 1, Unordered: kind.unordered}, func(ctx context.Context, job *client.Job) error {
			ran.add(job.ID)
			if job.ID == "a" {
				close(started)
				<-ctx.Done()
				cause <- context.Cause(ctx)
				job.Push(client.Message{Queue: "results", Payload: []byte("1")})
			}
			return nil
		}, func(w *client.Worker, ctx context.Context) error { return client.RunAndExtend(ctx, w, extend) })
		await(t, started)
		if kind.unordered && kind.ackMode == "individual" { // it may return the jobs that wait for its one handler
			ok(c.CancelJob(t.Context(), jobs, "c", url.Values{"consumerGroup": {group}}))
		} else {
			c.cancelJob("c")
		}
		c.cancelJob("a")
		close(extend)
		if err := await(t, cause); !errors.Is(err, client.ErrJobCanceled) || !errors.Is(err, client.ErrLeaseLost) {
			t.Errorf("the cause is %v", err)
		}
		w.drain()
		want(t, "a b d [] []", ran.String(), c.stored("results"), c.deadLetters())
	})
}

// The handler ends before an extension could tell the worker.
func TestAckOfACanceledJobKeepsTheLease(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("plain", "result", "last")
		var ran journal
		gateway := c.oneBatch(func(r *request) { r.pass() })
		c.start(client.WorkerConfig{URLs: []string{gateway}, Concurrency: 1, Unordered: kind.unordered}, func(ctx context.Context, job *client.Job) error {
			ran.add(job.ID)
			if job.ID != "last" {
				c.cancelJob(job.ID)
			}
			if job.ID != "plain" {
				job.Push(client.Message{Queue: "results", ID: job.ID, Payload: []byte("1")})
			}
			return ctx.Err()
		}).drain()
		want(t, "plain result last [last]", ran.String(), c.stored("results"))
	})
}
