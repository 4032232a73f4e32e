//go:build long

package client_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// logLines is a log that a test reads line by line. Writes block while it is full.
type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

func (l logLines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// await skips to the next line that has the given text, and returns it.
func (l logLines) await(t *testing.T, text string) string {
	t.Helper()
	for {
		if line := await(t, l); strings.Contains(line, text) {
			return line
		}
	}
}

// stuckHandler returns a handler that ignores its context until the test ends.
func stuckHandler(t *testing.T) (handler client.Handler, started <-chan string) {
	ids := make(chan string, 100)
	return func(_ context.Context, job *client.Job) error {
		ids <- job.ID
		<-t.Context().Done()
		return nil
	}, ids
}

func TestHandlerThatIgnoresItsTimeoutIsAbandonedAndItsResultDiscarded(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":0}`)
		c.push("stuck", "next")
		log, release := make(logLines, 100), make(chan struct{})
		w := c.start(client.WorkerConfig{
			URLs: []string{c.oneBatch((*request).pass)}, Unordered: kind.unordered, Concurrency: 2,
			JobTimeout: time.Millisecond, CancelTimeout: time.Millisecond, Logger: log.logger(),
		}, func(ctx context.Context, job *client.Job) error {
			if job.ID == "stuck" {
				job.Partition = "changed"
				<-release
			}
			return pushResult(ctx, job)
		})
		log.await(t, `still running after its context ended" queue=jobs id=stuck partition=Default`)
		w.awaitPending(0)
		close(release)
		log.await(t, `its result is discarded" queue=jobs id=stuck`)
		w.stop()
		want(t, "[next] [stuck: the handler did not return within 1ms after its context ended: context deadline exceeded]", c.stored(results), c.deadLetters())
	})
}

func TestShutdownEndsAlthoughAHandlerIgnoresItsContext(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("a")
	handler, started := stuckHandler(t)
	w := c.start(client.WorkerConfig{ShutdownTimeout: time.Millisecond, CancelTimeout: time.Millisecond}, handler)
	await(t, started)
	w.stop()
	want(t, "[a: the handler did not return within 1ms after its context ended: the worker is shutting down]", c.deadLetters())
}

func TestHandlerThatIgnoresALostLeaseIsAbandoned(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	handler, started := stuckHandler(t)
	log, extend := make(logLines, 100), make(chan struct{})
	cfg := client.WorkerConfig{Concurrency: 2, CancelTimeout: time.Millisecond, ShutdownTimeout: time.Hour, Logger: log.logger()}
	w := c.startWith(cfg, handler, func(w *client.Worker, ctx context.Context) error { return client.RunAndExtend(ctx, w, extend) })
	await(t, started)
	ok(c.Seek(t.Context(), group, jobs, api.SeekRequest{ToEnd: true}))
	close(extend)
	log.await(t, `"handler abandoned" queue=jobs id=a partition=Default cause="the job's lease is lost"`)
	w.stop()
}

func TestRunFailsOnceEveryHandlerIsAbandoned(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("a", "b", "c", "d") // ordered, so the handlers get stuck one after another
	handler, started := stuckHandler(t)
	err := c.start(client.WorkerConfig{Concurrency: 2, JobTimeout: time.Millisecond, CancelTimeout: time.Millisecond}, handler).wait()
	if err == nil || !strings.Contains(err.Error(), `2 of 2 did not return after their contexts ended, the last with job "b"`) {
		t.Errorf("Run returned %v", err)
	}
	want(t, "2 2 2", len(started), len(c.deadLetters()), c.pending())
}

func TestBlockedLoggerStopsNeitherJobsNorShutdown(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.fill(2100, 1) // more failures than the worker keeps records of
	log := make(logLines)
	c.start(client.WorkerConfig{Unordered: true, Concurrency: 32, Logger: log.logger()}, func(context.Context, *client.Job) error {
		return errors.New("no")
	}).drain()
	log.await(t, "log records were dropped")
}
