package console

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

const keyPattern = `<dt>Key</dt><dd>(\d+)<`

func TestNewestMessagesOfAPartitionPerOrder(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	push := func(from, to int) {
		var messages []queentype.Message
		for i := from; i <= to; i++ {
			messages = append(messages, queentype.Message{Queue: "orders", Partition: fmt.Sprint("order-", i), Key: fmt.Append(nil, i), Value: []byte("1")})
		}
		s.push(messages...)
	}
	want := func(url string, from, to int) {
		t.Helper()
		var got []int
		for _, key := range v.do("GET", url, "").want(200).all(keyPattern) {
			got = append(got, must(strconv.Atoi(key)))
		}
		if len(got) != to-from+1 || slices.Min(got) != from || slices.Max(got) != to {
			t.Errorf("%s shows the orders %v, want %d to %d", url, got, from, to)
		}
	}
	push(1, 71) // the partitions of one push are written in any order
	push(72, 121)
	want(link("/topic", "topic", "orders"), 72, 121)
	want(link("/topic", "topic", "orders", "page", "3"), 1, 21)
	want(link("/topic", "topic", "orders", "start", "oldest"), 1, 50)
	newer := v.get("/topic", "topic", "orders").all(`data-newer="([^"]+)"`)[0]
	push(122, 123)
	want(newer, 122, 123)
}
