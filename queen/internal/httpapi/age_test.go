package httpapi

import (
	"context"
	"testing"
	"time"

	"queenmq/queen/queentype"
)

// staleCounts reports its counts as 100 seconds old, as the engine does when counting is slow.
type staleCounts struct{ localEngine }

func stale(c *queentype.Count, err error) (*queentype.Count, error) {
	if err != nil {
		return nil, err
	}
	return &queentype.Count{At: c.At.Add(-100 * time.Second), Queues: c.Queues, Groups: c.Groups}, nil
}

func (e staleCounts) Count(ctx context.Context) (*queentype.Count, error) {
	return stale(e.localEngine.Count(ctx))
}

func (e staleCounts) CountQueue(ctx context.Context, queue string) (*queentype.Count, error) {
	return stale(e.localEngine.CountQueue(ctx, queue))
}

func (e staleCounts) Lagging(ctx context.Context, age time.Duration) ([]queentype.PartitionLag, time.Time, error) {
	lagging, at, err := e.localEngine.Lagging(ctx, age)
	return lagging, at.Add(-100 * time.Second), err
}

// Only responses that may come from a cached count have an Age header.
func TestWhatWasCountedBeforeTellsItsAge(t *testing.T) {
	t.Parallel()
	s := serverOn(staleCounts{openEngine(t)}, Config{})
	if w := do(s, "POST", "/api/v1/push", `{"items":[{"queue":"q","payload":1}]}`); w.Code != 201 {
		t.Fatal(w.Code, w.Body)
	}
	for path, want := range map[string]bool{
		"/api/v1/status": true, "/api/v1/resources/overview": true, "/api/v1/status/queues": true, "/api/v1/status/queues/q": true,
		"/api/v1/consumer-groups": true, "/api/v1/consumer-groups/lagging": true,
		"/api/v1/resources/queues": false, "/api/v1/resources/queues/q/depth": false, "/livez": false,
	} {
		w := do(s, "GET", path, "")
		if got := w.Header().Get("Age"); w.Code != 200 || (got >= "100" && len(got) == 3) != want || !want && got != "" {
			t.Errorf("%s: %d, Age %q", path, w.Code, got)
		}
	}
}
