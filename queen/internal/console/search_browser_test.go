//go:build release

package console

import (
	"strings"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestBrowserContinuesASearch(t *testing.T) {
	s := newSite(t, storetest.Isolated(t))
	s.spread("t", 2*pageSize, func(i int) string { return map[int]string{2*pageSize - 1: "needle"}[i] + " and hay" })
	for range 40 { // more than one request reads
		s.push(queentype.Message{Queue: "t", Partition: "0", Value: []byte(strings.Repeat("hay ", 240_000))})
	}
	visit(t, s.url).get("/topic", "topic", "t", "q", "needle", "start", "oldest").want(200, "No match so far")

	b := newBrowser(t)
	b.open(s.url + link("/topic", "topic", "t", "q", "needle", "start", "oldest"))
	b.see("Searched 100% of 100 partitions")
	b.see("needle and hay")
	b.await(`document.getElementById('stop-search').hidden && !document.querySelector('#no-messages, [rel=next]')`)
}
