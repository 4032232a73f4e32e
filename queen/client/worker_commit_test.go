package client_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"queenmq/compat/testkit/logs"
	"queenmq/queen/client"
)

const results = "results"

func pushResult(_ context.Context, job *client.Job) error {
	job.Push(client.Message{Queue: results, ID: job.ID, Payload: job.Payload})
	return nil
}

func TestWorkerLogsWhyItsResultWaits(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	url := c.once(route("transaction"), func(r *request) { r.respond(503, `{"error":"near --max-storage","code":"storage_full"}`) })
	var log logs.Buffer
	c.start(client.WorkerConfig{URLs: []string{url}, Logger: slog.New(slog.NewTextHandler(&log, nil))}, pushResult).drain()
	want(t, "[a] true", c.stored(results), strings.Contains(log.String(), "near --max-storage"))
}

func TestForbiddenResultEndsRunAndKeepsTheJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("a")
	url := c.once(route("transaction"), func(r *request) { r.respond(403, `{"error":"may not write","code":"forbidden"}`) })
	err := c.start(client.WorkerConfig{URLs: []string{url}}, pushResult).wait()
	want(t, "true 1 []", client.HasCode(err, "forbidden"), c.pending(), c.deadLetters())
}
