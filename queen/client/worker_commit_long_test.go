//go:build long

package client_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestPipelineWritesEachResultOnceWithoutDeduplication(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(results, `{"dedupWindowSeconds":0}`)
		c.push("a", "b", "c", "d", "e")
		var transactions journal
		delayed := make(chan *request, 1)
		url := c.oneBatch(func(r *request) {
			if r.is("transaction") {
				switch transactions.add("") {
				case 1, 5:
					r.loseResponse()
				case 3:
					delayed <- r
					r.drop()
				}
			}
			r.pass()
		})
		c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered}, pushResult).drain()
		late := await(t, delayed)
		late.Request = late.WithContext(t.Context())
		late.serveTo(httptest.NewRecorder())
		want(t, "[a b c d e]", slices.Sorted(slices.Values(c.stored(results))))
	})
}

func TestResultsAreStoredOnlyWithTheCompletion(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":0}`)
		c.configure(results, `{"maxMessageBytes":1024}`)
		ok(c.Push(t.Context(), []byte(`{"queue":"results","transactionId":"stored","payload":1}`)))
		c.push("failed", "duplicate", "large", "unnamed")
		c.start(client.WorkerConfig{URLs: []string{c.oneBatch((*request).pass)}, Unordered: kind.unordered}, func(ctx context.Context, job *client.Job) error {
			_ = pushResult(ctx, job)
			switch job.ID {
			case "failed":
				return errors.New("no")
			case "duplicate":
				job.Push(client.Message{Queue: results, ID: "stored"}, client.Message{Queue: results, ID: "stored"})
			case "large":
				job.Push(client.Message{Queue: results, Payload: make([]byte, 2000)})
			case "unnamed":
				job.Push(client.Message{})
			}
			return nil
		}).drain()
		want(t, "[stored duplicate]", c.stored(results))
		letters := strings.Join(c.deadLetters(), "\n")
		for _, text := range []string{"failed: no", "large: push the job's results: payload_too_large", "unnamed: client: Message.Queue is empty"} {
			if !strings.Contains(letters, text) {
				t.Errorf("no %q among the dead letters:\n%s", text, letters)
			}
		}
	})
}

func TestRunThatLostItsLeaseStoresNoResult(t *testing.T) {
	forEachOrder(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(results, `{"dedupWindowSeconds":0}`)
		c.push("a")
		url := c.once(route("transaction"), func(r *request) {
			ok(c.Seek(t.Context(), group, jobs, api.SeekRequest{ToStart: true}))
			r.pass()
		})
		c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered}, pushResult).drain()
		want(t, "[a]", c.stored(results))
	})
}
