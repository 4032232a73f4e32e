package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"queenmq/queen/queentype"
)

// walk follows all pages of a browse and returns the messages and the number of pages.
func walk(t *testing.T, s *Server, params string) (seen []string, pages int) {
	t.Helper()
	q, err := url.ParseQuery(params)
	if err != nil {
		t.Fatal(err)
	}
	for pages < 1000 {
		pages++
		w := do(s, "GET", "/api/v1/messages?"+q.Encode(), "")
		var got struct {
			Messages []struct {
				Partition string
				Offset    int
			}
			Next map[string]json.Number
		}
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 {
			t.Fatalf("%s: %d %s, %v", q.Encode(), w.Code, w.Body, err)
		}
		for _, m := range got.Messages {
			seen = append(seen, fmt.Sprint(m.Partition, ":", m.Offset))
		}
		if got.Next == nil {
			return seen, pages
		}
		for name, v := range got.Next {
			q.Set(name, v.String())
		}
	}
	t.Fatalf("%s: no end after %d pages", params, pages)
	return nil, 0
}

// narrowEngine returns one partition per GroupPositions call.
type narrowEngine struct{ localEngine }

func (e narrowEngine) GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error) {
	q.Limit = 1
	return e.localEngine.GroupPositions(ctx, q)
}

// cutEngine deletes the oldest messages after it has reported the log start offset.
type cutEngine struct {
	localEngine
	below int64
}

func (e cutEngine) GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error) {
	page, err := e.localEngine.GroupPositions(ctx, q)
	cut := e.Truncate(ctx, []queentype.Truncation{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: q.Queue}}, Before: e.below}})
	return page, cmp.Or(err, cut[0].Err)
}

// If retention deletes messages while a page is built, only those messages are missing from it.
func TestBrowseGoesOnBehindWhatWasRemoved(t *testing.T) {
	t.Parallel()
	s := serverOn(cutEngine{openEngine(t), 2}, Config{})
	if w := do(s, "POST", "/api/v1/push", `{"items":[{"queue":"q","payload":0},{"queue":"q","payload":1},{"queue":"q","payload":2},{"queue":"q","payload":3}]}`); w.Code != 201 {
		t.Fatal(w.Code, w.Body)
	}
	if got, _ := walk(t, s, "queue=q"); !slices.Equal(got, []string{"Default:2", "Default:3"}) {
		t.Errorf("shown are %v, want the two that are left", got)
	}
}
