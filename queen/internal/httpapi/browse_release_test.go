//go:build release

package httpapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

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
