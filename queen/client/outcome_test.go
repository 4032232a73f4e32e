//go:build long

package client_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestHandlerChoosesTheDelay(t *testing.T) {
	forEachOrder(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":1,"retryDelay":3600000}`)
		c.push("a/snooze", "b/soon", "c/later", "d/never")
		var runs journal
		w := c.start(client.WorkerConfig{Unordered: kind.unordered}, func(_ context.Context, job *client.Job) error {
			runs.add(job.Partition)
			switch job.ID[2:] {
			case "snooze":
				if job.Attempt < 4 {
					return client.Snooze(time.Microsecond)
				}
			case "soon":
				return client.RetryAfter(-time.Second, nil)
			case "later":
				return client.RetryAfter(time.Hour, errors.New("busy"))
			case "never":
				return client.Snooze(math.MaxInt64)
			}
			return nil
		})
		w.awaitPending(2)
		w.stop()
		must(t, c.start(client.WorkerConfig{IdleTimeout: time.Millisecond}, func(_ context.Context, job *client.Job) error {
			if strings.Contains(runs.String(), job.Partition) {
				t.Errorf("%s did not wait", job.ID)
			}
			return client.Snooze(time.Hour)
		}).wait())
		want(t, "[a a a a b b]", slices.Sorted(strings.FieldsSeq(runs.String()))[:6])
		want(t, "2 [b/soon: the handler gave no reason]", c.pending(), c.deadLetters())
	})
}

func TestJobsBehindADelayedOneWaitWithItInAnOrderedGroup(t *testing.T) {
	t.Parallel()
	for _, result := range []error{client.Snooze(time.Hour), errors.New("waits for retryDelay")} {
		c := newCluster(t)
		c.configure(jobs, `{"retryDelay":3600000}`)
		c.push("a", "b", "c")
		var runs journal
		cfg := client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}, IdleTimeout: 10 * time.Millisecond}
		must(t, c.start(cfg, func(_ context.Context, job *client.Job) error {
			runs.add(job.ID)
			return result
		}).wait())
		want(t, "a 3", &runs, c.pending())
	}
}

func TestWorkerOnTheJobsPresetTakesAReplayedDeadLetter(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	ok(c.Configure(t.Context(), api.ConfigureRequest{Queue: jobs, Preset: "jobs"}))
	c.push("a", "b")
	c.start(client.WorkerConfig{}, func(context.Context, *client.Job) error { return client.DeadLetter(nil) }).drain()
	ok(c.ReplayDeadLetters(t.Context(), api.ReplayRequest{Queue: jobs}))
	url := c.once(route("transaction"), (*request).loseResponse)
	c.start(client.WorkerConfig{URLs: []string{url}}, pushResult).drain()
	want(t, "[a b] []", slices.Sorted(slices.Values(c.stored(results))), c.deadLetters())
}
