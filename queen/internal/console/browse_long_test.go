//go:build long

package console

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestBrowsingShowsEachMessageOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.addTopic("t", 3)
	const total = 210
	message := func(i int) queentype.Message {
		return queentype.Message{Queue: "t", Partition: strconv.Itoa(i % 3), Key: fmt.Append(nil, i), Value: fmt.Append(nil, "Kind", i%2)}
	}
	var messages []queentype.Message
	for i := range total {
		messages = append(messages, message(i))
	}
	for batch := range slices.Chunk(messages, 40) {
		s.push(batch...)
	}
	check(s.engine.Truncate(t.Context(), []queentype.Truncation{{Partition: partitionRef("t", 0), Before: 1}})[0].Err)

	for query, selects := range map[string]func(i int) bool{
		"start=newest":             func(int) bool { return true },
		"start=oldest":             func(int) bool { return true },
		"start=newest&q=kIND1":     func(i int) bool { return i%2 == 1 },
		"start=oldest&partition=2": func(i int) bool { return i%3 == 2 },
		"start=offset&at=40":       func(i int) bool { return i >= 120 },
		"start=time&at=-1h":        func(int) bool { return true },
		"start=time&at=%2B1h":      func(int) bool { return false },
	} {
		var got, want [3][]int // by partition
		for next := []string{link("/topic", "topic", "t") + "&" + query}; len(next) > 0; {
			page := v.do("GET", next[0], "").want(200)
			for _, key := range page.all(keyPattern) {
				i := must(strconv.Atoi(key))
				got[i%3] = append(got[i%3], i)
			}
			next = page.all(`href="([^"]+)" rel="next"`)
		}
		for i := 1; i < total; i++ {
			switch {
			case !selects(i):
			case query[:12] == "start=newest":
				want[i%3] = slices.Insert(want[i%3], 0, i)
			default:
				want[i%3] = append(want[i%3], i)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", query, got, want)
		}
	}

	newer := v.get("/topic", "topic", "t").all(`data-newer="([^"]+)"`)[0]
	s.push(message(total))
	if got := v.do("GET", newer, "").all(keyPattern); !slices.Equal(got, []string{"210"}) {
		t.Errorf("following shows %q", got)
	}
	if got := v.get("/topic", "topic", "t").all(keyPattern)[0]; got != "210" {
		t.Errorf("the first row is %s, not the newest message", got)
	}
	v.get("/topic", "topic", "t", "start", "time", "at", "soon").want(400, `"soon"`)
	v.get("/topic", "topic", "t", "cursor", "x").want(400, "damaged")
}
