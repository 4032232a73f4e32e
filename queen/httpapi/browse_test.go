package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"queenmq/queen"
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

// Wherever a page ends, the next one continues there. A client that follows the pages sees each
// matching message exactly once.
func TestBrowseGoesThroughAllPartitions(t *testing.T) {
	t.Parallel()
	e := openEngine(t)
	s, narrow := serverOn(e, Config{}), serverOn(narrowEngine{e}, Config{})
	const browseReads = 64 // engine calls per page
	const partitions = 3 * browseReads
	var all, pending, completed []string
	var items []string
	for p := range partitions {
		name := fmt.Sprintf("p%03d", p)
		for offset := range 1 + p%4 {
			items = append(items, fmt.Sprintf(`{"queue":"q","partition":"%s","payload":%d}`, name, offset))
			all = append(all, fmt.Sprint(name, ":", offset))
		}
	}
	if w := do(s, "POST", "/api/v1/push", `{"items":[`+strings.Join(items, ",")+`]}`); w.Code != 201 {
		t.Fatal(w.Code, w.Body)
	}
	for p := range partitions {
		if p%48 == 3 { // only these partitions have pending messages
			pending = append(pending, fmt.Sprintf("p%03d:1", p), fmt.Sprintf("p%03d:2", p), fmt.Sprintf("p%03d:3", p))
		}
		to := 1
		if p%48 != 3 {
			to = 1 + p%4
		}
		for offset := range to {
			completed = append(completed, fmt.Sprintf("p%03d:%d", p, offset))
		}
		body := fmt.Sprintf(`{"offset":%d,"partition":"p%03d"}`, to, p)
		if w := do(s, "POST", "/api/v1/consumer-groups/g/queues/q/seek", body); w.Code != 200 {
			t.Fatal(w.Code, w.Body)
		}
	}
	f := func(params string, want []string, pagesMin int) {
		t.Helper()
		for _, s := range []*Server{s, narrow} {
			got, pages := walk(t, s, params)
			if !slices.Equal(got, want) || pages < pagesMin {
				t.Errorf("%s: %d messages on %d pages, want %d on %d or more\n got %v\nwant %v", params, len(got), pages, len(want), pagesMin, got, want)
			}
		}
	}
	f("queue=q&limit=1000", all, 3)
	f("queue=q&limit=7", all, len(all)/7)
	f("queue=q&limit=1", all, len(all))
	f("queue=q&limit=5&offset=11", all[11:], 1)
	f("queue=q&limit=1000&from=2020-01-01T00:00:00Z", all, 6)
	f("queue=q&limit=1000&from=2100-01-01T00:00:00Z", nil, 3)
	f("queue=q&fromPartition=190&limit=2", all[slices.Index(all, "p190:0"):], 2)
	f("queue=q&fromPartition=190&fromOffset=1&limit=2", all[slices.Index(all, "p190:1"):], 2)
	f("queue=q&partition=p003&fromOffset=1&limit=2", []string{"p003:1", "p003:2", "p003:3"}, 2)
	f("queue=q&consumerGroup=g&status=pending&limit=2", pending, len(pending)/2)
	f("queue=q&consumerGroup=g&status=pending&limit=2&offset=4", pending[4:], 2)
	f("queue=q&consumerGroup=g&status=completed&limit=9&offset=400", completed[400:], 2)
	if seen, pages := walk(t, narrow, "queue=q&status=processing"); len(seen) > 0 || pages < partitions/browseReads {
		t.Errorf("%d pages of partitions that have nothing, a look at each; want %d or more", pages, partitions/browseReads)
	}
}

// narrowEngine returns one partition per GroupPositions call.
type narrowEngine struct{ *testEngine }

func (e narrowEngine) GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error) {
	q.Limit = 1
	return e.testEngine.GroupPositions(ctx, q)
}

// cutEngine deletes the oldest messages after it has reported the log start offset.
type cutEngine struct {
	*testEngine
	below int64
}

func (e cutEngine) GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error) {
	page, err := e.testEngine.GroupPositions(ctx, q)
	cut := e.Truncate(ctx, []queen.Truncation{{Partition: queen.PartitionRef{Queue: queen.QueueRef{Name: q.Queue}}, Before: e.below}})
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
