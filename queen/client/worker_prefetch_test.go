//go:build release

package client_test

import (
	"context"
	"net/url"
	"testing"
	"time"

	"queenmq/queen/client"
)

// Quick jobs have turned slow, so the worker holds jobs that it starts long after their pop.
func TestJobThatHasWaitedObeysAPauseAndACancellation(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("slow", "canceled", "next")
		var ran journal
		started, finish := make(chan struct{}), make(chan struct{})
		gateway := c.oneBatch(func(r *request) { r.pass() })
		w := c.start(client.WorkerConfig{URLs: []string{gateway}, Concurrency: 1, Unordered: kind.unordered}, func(_ context.Context, job *client.Job) error {
			ran.add(job.ID)
			if job.ID == "slow" {
				close(started)
				<-finish
			} else if job.Attempt != 1 {
				t.Errorf("%s is in attempt %d", job.ID, job.Attempt)
			}
			return nil
		})
		await(t, started)
		waited := time.After(time.Second)
		ok(c.PauseGroup(t.Context(), group, jobs))
		ok(c.CancelJob(t.Context(), jobs, "canceled", url.Values{"consumerGroup": {group}}))
		<-waited
		close(finish)
		for stuck := time.Now().Add(stuckAfter); c.pending() > 1 && time.Now().Before(stuck); {
			<-time.After(20 * time.Millisecond)
		}
		want(t, "slow", ran.String())
		ok(c.ResumeGroup(t.Context(), group, jobs))
		w.drain()
		want(t, "slow next", ran.String())
	})
}
