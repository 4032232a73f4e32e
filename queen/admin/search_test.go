package admin

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestSearchResolvesJSONEscapes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, data string
		want       bool
	}{
		{"Müller", `{"name":"M\u00fcller"}`, true},
		{"müller", `{"name":"M\u00DCLLER"}`, true},
		{`M\u00fcller`, `{"name":"M\u00fcller"}`, true},
		{"a😀b", `"a\ud83d\ude00b"`, true},
		{`"a/b" C:\new`, `"\"a\/b\" C:\\new"`, true},
		{"ü", `\ud83d\u00fc \x \uZZZZ \u00 \`, true},
		{"ü", `"\\u00fc"`, false},
		{"Müller", `{"name":"M\u00f6ller"}`, false},
		{`"a": [ 1, 2 ], "b": "Ü"`, `{"a":[1,2],"b":"\u00fc"}`, true},
		{`"a":1`, "{\n\t\"a\" : 1\n}", true},
		{"two lines", "two\r\nlines", true},
		{"a b", "ab", false},
		{`a\x20`, "a b", true},
		{`a\x20`, "ab", false},
		{" ", "ab", false},
		{"0x004B", "\x00K", true},
		{"0x004b", "\x00k", false},
		{"0x4b", "K", false},
		{"20 21", " !", false},
	} {
		if got := newSearchText(c.text).in([]byte(c.data)); got != c.want {
			t.Errorf("%s in %s: %v", c.text, c.data, got)
		}
	}
}

func TestASearchOfAllPartitionsFindsEachMatchOnce(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	const partitions = 7
	enginetest.CreateTopic(t, e, "t", partitions)
	var messages []queentype.Message
	var want []string
	for i := range 4 * partitions {
		m := queentype.Message{Queue: "t", Partition: fmt.Sprint(i % partitions), Value: []byte("other")}
		if i%3 == 0 {
			m.Value, want = []byte("encoded"), append(want, fmt.Sprint(m.Partition, ":", i/partitions))
		}
		messages = append(messages, m)
	}
	for _, pushed := range e.Push(t.Context(), messages) {
		must(t, pushed.Err)
	}
	slices.Sort(want)
	for _, order := range []Order{OldestFirst, NewestFirst} {
		for _, c := range []struct {
			q        BrowseQuery
			pagesMin int
		}{{BrowseQuery{}, 1}, {BrowseQuery{Limit: 3}, 4}, {BrowseQuery{BytesMax: 1}, partitions}, {BrowseQuery{TimeMax: time.Nanosecond}, len(messages)}} {
			q := c.q
			q.Queue, q.Order, q.Partitions, q.AllPartitions, q.Contains = "t", order, 2, true, "wanted"
			q.Decode = func(_ context.Context, _, data []byte) []byte {
				return bytes.ReplaceAll(data, []byte("encoded"), []byte("Wanted"))
			}
			got, pages := searchAll(t, e.Engine, q, partitions)
			slices.Sort(got)
			if !slices.Equal(got, want) || pages < c.pagesMin {
				t.Errorf("%+v: %d pages with %v, want %v", q, pages, got, want)
			}
		}
	}
}

// searchAll follows the pages of a search, and checks that each one reports progress.
func searchAll(t *testing.T, engine Engine, q BrowseQuery, partitions float64) (all []string, pages int) {
	t.Helper()
	for covered := 0.0; ; {
		places, page := browse(t, engine, q)
		all, pages = append(all, places...), pages+1
		if page.Next == nil {
			return all, pages
		}
		if page.Covered <= covered || page.Covered >= partitions {
			t.Fatalf("%+v: progress went from %v to %v", q, covered, page.Covered)
		}
		covered, q.FromPartition = page.Covered, page.NextPartition
		if q.Order == NewestFirst {
			q.Before = page.Next
		} else {
			q.From = page.Next
		}
	}
}
