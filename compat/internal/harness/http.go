package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"queenmq/compat/broker"
)

// Call sends a JSON request, decodes the response into answer, and returns the status. It fails the
// test unless the status is one of statuses.
func Call(ctx context.Context, t *testing.T, p *broker.Process, method, path string, body, answer any, statuses ...int) int {
	t.Helper()
	status, text, err := Try(ctx, p, method, path, body)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range statuses {
		if status != s {
			continue
		}
		if answer != nil && len(text) > 0 {
			if err := json.Unmarshal(text, answer); err != nil {
				t.Fatalf("%s %s: %v in %s", method, path, err, text)
			}
		}
		return status
	}
	t.Fatalf("%s %s answered %d, want %v: %s", method, path, status, statuses, text)
	return 0
}

// Try sends a JSON request and returns the status and body, for tests that expect failures.
func Try(ctx context.Context, p *broker.Process, method, path string, body any) (int, []byte, error) {
	var b bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&b).Encode(body); err != nil {
			return 0, nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.HTTP+path, &b)
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, text, err
}

// Item is one message to push.
type Item struct {
	Queue         string `json:"queue"`
	Partition     string `json:"partition,omitempty"`
	Payload       any    `json:"payload"`
	TransactionID string `json:"transactionId,omitempty"`
}

// Verdict is the outcome of one pushed item.
type Verdict struct {
	MessageID     string `json:"message_id"`
	TransactionID string `json:"transaction_id"`
	Status        string `json:"status"`
	Offset        int64  `json:"offset"`
	Error         string `json:"error"`
}

// Push pushes the items in one request and returns their outcomes.
func Push(ctx context.Context, t *testing.T, p *broker.Process, items ...Item) []Verdict {
	t.Helper()
	var vs []Verdict
	Call(ctx, t, p, "POST", "/api/v1/push", map[string]any{"items": items}, &vs, http.StatusCreated)
	if len(vs) != len(items) {
		t.Fatalf("%d verdicts for %d items", len(vs), len(items))
	}
	return vs
}

// Popped is one message in a pop response.
type Popped struct {
	ID            string          `json:"id"`
	TransactionID string          `json:"transactionId"`
	Data          json.RawMessage `json:"data"`
	Offset        int64           `json:"offset"`
	PartitionID   string          `json:"partitionId"`
	LeaseID       string          `json:"leaseId"`
}

// Pop sends a pop request and returns its messages, if any.
func Pop(ctx context.Context, t *testing.T, p *broker.Process, path string) []Popped {
	t.Helper()
	var a struct {
		Messages []Popped `json:"messages"`
	}
	Call(ctx, t, p, "GET", path, nil, &a, http.StatusOK, http.StatusNoContent)
	return a.Messages
}

// queue is a queue's description from /api/v1/resources/queues.
type queue struct {
	Name               string `json:"name"`
	Partitions         int    `json:"partitions"`
	DedupWindowSeconds int    `json:"dedupWindowSeconds"`
}

// DescribeQueue returns the description of a queue that exists.
func DescribeQueue(ctx context.Context, t *testing.T, p *broker.Process, name string) queue {
	t.Helper()
	var q queue
	Call(ctx, t, p, "GET", "/api/v1/resources/queues/"+name, nil, &q, http.StatusOK)
	return q
}
