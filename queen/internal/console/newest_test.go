package console

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func keyed(partition, key any, value string) queentype.Message {
	return queentype.Message{Queue: "t", Partition: fmt.Sprint(partition), Key: fmt.Append(nil, key), Value: []byte(value)}
}

// follower polls as the Follow button does.
type follower struct {
	*visitor
	page response
}

func (f *follower) want(keys ...string) {
	f.t.Helper()
	f.page = f.do("GET", f.page.all(`data-newer="([^"]+)"`)[0], "").want(200)
	if got := slices.Sorted(slices.Values(f.page.all(keyPattern))); !slices.Equal(got, keys) {
		f.t.Errorf("following shows %q, want %q", got, keys)
	}
}

// olderKeys returns the keys on a page and on those after it.
func (v *visitor) olderKeys(page response, linkPattern string) []string {
	next := page.all(linkPattern)
	if len(next) == 0 {
		return page.all(keyPattern)
	}
	return append(page.all(keyPattern), v.olderKeys(v.do("GET", next[0], "").want(200), linkPattern)...)
}

func TestNewestAndFollowCoverAllPartitions(t *testing.T) {
	t.Parallel()
	for name, fixed := range map[string]bool{"topic": true, "queue": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, storetest.Isolated(t))
			v := visit(t, s.url)
			if fixed {
				s.addTopic("t", 130)
			}
			var messages []queentype.Message
			for i := range 130 {
				messages = append(messages, keyed(i, i, "hay"))
			}
			s.push(messages...)
			pushedAt := time.Now().UnixMilli() // of two equal timestamps, the higher partition's comes first
			poll.Until(t, "the next timestamp is later", func() bool { return time.Now().UnixMilli() > pushedAt })
			s.push(keyed(60, 1000, "hay"))
			all := follower{v, v.get("/topic", "topic", "t").want(200, "50 most recently written of 130 partitions")}
			if got := all.page.all(keyPattern); got[0] != "1000" {
				t.Errorf("the newest messages are %q", got)
			}
			if got := v.olderKeys(all.page, `href="([^"]+)" rel="next"`); len(got) != 51 || !slices.Contains(got, "60") {
				t.Errorf("the pages of those partitions have %q", got)
			}
			v.do("GET", all.page.all(`href="([^"]+)">Page through all`)[0], "").want(200, "Showing partitions")

			filtered := follower{v, v.get("/topic", "topic", "t", "q", "needle")}
			all.want()
			s.push(keyed(0, 1001, "hay"), keyed(70, 1002, "needle"), keyed(129, 1003, "hay"))
			all.want("1001", "1002", "1003")
			all.want()
			filtered.want("1002")
			filtered.want()
		})
	}
}

func TestFollowGoesOnWhenATopicOutgrowsOnePage(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	var messages []queentype.Message
	for i := range pageSize {
		messages = append(messages, keyed(i, i, "hay"))
	}
	s.push(messages...)
	f := follower{v, v.get("/topic", "topic", "t")}
	s.push(keyed(0, 100, "hay"), keyed("new", 101, "hay"))
	f.want("100", "101")
	s.push(keyed(1, 102, "hay"))
	f.want("102")
}

func TestFollowAccountsForWhatItSkips(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.addTopic("t", 300)
	s.push(keyed(0, 9999, "old"))
	burst := func(partitions int) response {
		newer := v.get("/topic", "topic", "t").all(`data-newer="([^"]+)"`)[0]
		var messages []queentype.Message
		for i := range partitions {
			messages = append(messages, keyed(i, i, "new"))
		}
		s.push(messages...)
		return v.do("GET", newer, "").want(200)
	}
	page := burst(120)
	page.lacks("More was written")
	keys := v.olderKeys(page, `href="([^"]+)">Show the skipped`)
	slices.Sort(keys)
	if len(keys) != 120 || len(slices.Compact(keys)) != 120 {
		t.Errorf("the followed and the skipped messages are %q", keys)
	}
	burst(300).want(200, "More was written than this page follows")
}

func TestFollowShowsATransactionWhenItCommits(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.addTopic("t", 130)
	s.push(keyed(100, 1, "old"))
	client := must(kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr().String()), kgo.TransactionalID("tx"), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	defer client.Close()
	f := follower{v, v.get("/topic", "topic", "t")}
	check(client.BeginTransaction())
	check(client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: 100, Key: []byte("2")}).FirstErr())
	s.push(keyed(100, 3, "behind it"))
	f.want()
	check(client.EndTransaction(t.Context(), kgo.TryCommit))
	f.want("2", "3")
}
