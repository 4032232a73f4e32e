//go:build long

package console

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestTopicLifecycle(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	stored := func() queentype.Queue { return must(s.engine.AllQueues(t.Context()))[0] }
	v.get("").want(200, "Send your first message", "Healthy", "This broker")

	v.post("/topics/new", "topic", "a b", "partitions", 1).want(400, "not a Kafka topic name")
	v.post("/topics/new", "topic", "t", "partitions", 10_001).want(400, "1 to 10,000")
	v.post("/topics/new", "topic", "t", "partitions", 2, "retention.ms", 7).want(400, "Retention time needs a unit, such as 7ms, 7s, 7h or 7d")
	v.post("/topics/new", "topic", "t", "partitions", 2, "retention.ms", "3d", "dedupWindowSeconds", "1h").
		want(200, "Created t", "2 partitions · retention: 3d · deduplication: 1h")
	v.post("/topics/new", "topic", "t", "partitions", 1).want(409)

	v.post("/topic/send", "topic", "t", "format", "JSON", "value", "{draft").want(400, "not JSON", "{draft")
	v.post("/topic/send", "topic", "absent", "format", "text").want(404)
	send := []any{"topic", "t", "partition", 1, "id", "order-1", "key", "k", "headers", "a: b:c\r\n", "format", "JSON", "value", "{\r\n\"n\":12345678901234567890}"}
	v.post("/topic/send", send...).want(200, "Stored at offset 0 of partition 1", `"n": 12345678901234567890`, "Key k", "Headers a b:c")
	v.post("/topic/send", send...).want(200, "Duplicate")
	if got := v.get("/topic/value", "topic", "t", "partition", 1, "offset", 0); got.html != "{\n\"n\":12345678901234567890}" ||
		got.header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("downloaded %q with %v", got.html, got.header)
	}
	if got := s.engine.WriteTotals(); got != (queentype.WriteTotals{Stored: 1, Duplicates: 1}) {
		t.Errorf("totals for the charts: %+v", got)
	}
	v.get("/find", "topic", "t", "id", "order-1").want(200, "Stored 1 0", "m left")
	v.get("/find", "topic", "t", "id", "order-2").want(200, "Not stored")
	must(s.engine.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, DedupQueueWide: new(true)}))
	v.post("/topic/send", "topic", "t", "partition", 1, "id", "order-3", "format", "text").want(200, "Stored at offset 1 of partition 1")
	v.post("/topic/send", "topic", "t", "partition", 0, "id", "order-3", "format", "text").want(200, "The original is at offset 1 of partition 1")
	v.get("/find", "topic", "t", "id", "order-3").want(200, "Stored 1 1", "left in all partitions")
	v.post("/topic/send", "topic", "t", "partition", 0, "format", "text").want(200, "of partition 0.")

	// The form also carries an unedited field that is out of date.
	change := []any{"topic", "t", "retention.bytes", "1GB", "was.retention.bytes", -1, "retention.ms", "9d", "was.retention.ms", "9d"}
	before := stored()
	v.post("/topic/settings", change...).want(200, "Retention size: 0 → 1GB")
	v.post("/topic/partitions", "topic", "t", "partitions", 3).want(200, "Increase t to 3 partitions?")
	v.post("/topic/delete", "topic", "t").want(200, "Delete t?", "About 3 messages in 2 partitions", "Keep topic")
	v.post("/topic/delete", "topic", "t", "confirm", "yes").want(400, "does not match")
	if !reflect.DeepEqual(stored(), before) {
		t.Fatalf("changed without confirmation: %+v", stored())
	}
	v.post("/topic/settings", append(change, "confirm", "yes")...).want(200, "Saved 1 setting")
	v.post("/topic/partitions", "topic", "t", "partitions", 3, "confirm", "yes").want(200)
	if q := stored(); q.Partitions != 3 || q.Options.RetentionBytes != 1e9 || q.Options.RetentionMs != 3*86_400_000 {
		t.Errorf("after the changes: %+v", q)
	}
	v.post("/topic/settings", "topic", "t", "dedupSource", "Header:Id", "was.dedupSource", "none").want(200, "none → header:Id")
	must(s.engine.CreateQueue(t.Context(), queentype.NewQueue{Name: "keyed", Partitions: 2, Options: queentype.TopicOptions()}))
	must(s.engine.Configure(t.Context(), "keyed", queentype.OptionsPatch{Merge: true, Order: new(queentype.OrderKey)}))
	v.post("/topic/partitions", "topic", "keyed", "partitions", 4).want(200, "moves keys", "stop the writers")
	v.post("/topic/delete", "topic", "keyed", "confirm", "keyed").want(200, "Deleted keyed")
	v.post("/topic/delete", "topic", "t", "confirm", "t").want(200, "Deleted t", "No topics")
}

func TestDeadLettersAndOffsets(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	for i := range 4 {
		s.push(queentype.Message{Queue: "q", ID: fmt.Append(nil, "m", i), Value: fmt.Append(nil, i)})
	}
	s.reject("q", "g", "card declined", 4)
	v.get("/dead-letters").want(200, "q 4")
	page := v.get("/topic/dead-letters", "topic", "q").want(200, "4 dead letters", "card declined")
	ids := page.all(`name="letter" value="(\d+)"`)
	if got := v.do("GET", page.all(`href="([^"]+)">Download`)[2], "").html; got != "2" {
		t.Errorf("downloaded %q", got)
	}
	v.post("/topic/purge", "topic", "q", "confirm", "yes").want(400, "select at least one")
	v.post("/topic/purge", "topic", "q", "all", "yes").want(200, "Purge 4 dead letters of q?")
	v.post("/topic/replay", "topic", "q", "letter", ids[1], "confirm", "yes").want(200, "Replayed 1", "3 dead letters")
	replayed := must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", AutoAck: true}))
	if id := string(replayed[0].Messages[0].TransactionID); id != "m1" {
		t.Errorf("the group got %s, want m1", id)
	}
	s.push(queentype.Message{Queue: "q", ID: []byte("m4"), Value: []byte("4")})
	v.post("/topic/purge", "topic", "q", "letter", ids[0], "confirm", "yes").want(200, "Purged 1", "2 dead letters")
	v.post("/topic/purge", "topic", "q", "all", "yes", "confirm", "yes").want(200, "Purged 2", "No dead letters")

	v.post("/group/reset", "group", "g", "topic", "q", "to", "oldest").want(200, "Reset the offsets of g?")
	v.get("/group", "group", "g", "topic", "q").want(200, "Default – 4 5 1")
	for _, group := range []string{"g", access.DefaultGroupName} {
		for _, c := range [][3]string{{"oldest", "", "0 5 5"}, {"offset", "2", "2 5 3"}, {"end", "", "5 5 0"}, {"time", "-1h", "0 5 5"}} {
			v.post("/group/reset", "group", group, "topic", "q", "to", c[0], "at", c[1], "confirm", "yes").want(200, "Default – "+c[2])
		}
	}
	v.post("/group/reset", "group", "g", "topic", "q", "to", "offset", "at", 99, "confirm", "yes").want(400, "out of range")
	v.post("/group/delete", "group", access.DefaultGroupName, "confirm", "yes").want(400)
	v.post("/group/delete", "group", "g", "confirm", "yes").want(200)
	if must(s.engine.HasPositions(t.Context(), "g")) {
		t.Error("the group still has offsets")
	}

	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "unordered", Ordered: new(bool)}))
	check(s.engine.InitShareGroup(t.Context(), "share", []queentype.QueueRef{{Name: "q"}}))
	for kind, state := range map[string]string{"unordered": "HTTP, no leases", "share": "No members"} {
		v.post("/group/reset", "group", kind, "topic", "q", "to", "offset", "at", 2, "confirm", "yes").want(200, "Kind "+kind, "Default – 2 5 3")
		v.get("/topic/groups", "topic", "q").want(200, kind+" "+kind)
		poll.Until(t, "the kind in the list", func() bool { return strings.Contains(v.get("/groups").text(), state+" "+kind) })
		v.post("/group/delete", "group", kind, "confirm", "yes").want(200)
	}
}

func TestEveryBrokerShowsGroupMembers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := newSite(t, db)
	a.addTopic("t", 3)
	a.addUser("viewer", accesstest.Allow("viewer", access.Read, access.Group("*")), accesstest.Allow("viewer", access.Read, access.Topic("t")))
	b := newSite(t, storetest.Open(t, db))
	for _, s := range []*site{a, b} {
		poll.Until(t, "the brokers to share the groups", func() bool {
			brokers := s.engine.Cluster().Brokers
			return len(brokers) == 2 && brokers[1].Slots > 0
		})
	}
	a.join("classic", "worker", "t")
	a.join("consumer", "worker", "t", kgo.ServerSideBalancer())
	for _, s := range []*site{a, b} {
		v := s.logIn("viewer")
		for _, group := range []string{"classic", "consumer"} {
			poll.Until(t, "the assignment of "+group, func() bool { return strings.Contains(v.get("/group", "group", group).text(), "t 0–2") })
			v.get("/group", "group", group, "topic", "t").want(200, "Protocol "+group, "worker 127.0.0.1", "2 worker")
			visit(t, s.url).post("/group/delete", "group", group, "confirm", "yes").want(409, "has Kafka consumers")
		}
		v.get("/groups").want(200, "classic Stable – – 1 0", "consumer Stable – – 1 0") // one member each
	}

	// Without its coordinator, a group must not look empty.
	poll.Until(t, "a broker coordinates the group", func() bool {
		a, b = b, a
		return b.engine.Coordinator("classic").Mine
	})
	check(b.kafka.Close())
	v := visit(t, a.url)
	v.get("/groups").want(200, "Some states are unknown")
	v.post("/group/delete", "group", "classic", "confirm", "yes").want(409, "The members are unknown")
}

func TestTenThousandTopicsArePaged(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	must(storetest.Pool(t, db).Exec(t.Context(), `INSERT INTO queues (name, fixed) SELECT 'topic-' || n, false FROM generate_series(10000, 19999) n`))
	v := visit(t, newSite(t, db).url)
	if rows := v.get("/topics").want(200, "1–50 of 10,000").all(`>(topic-\d+)<`); len(rows) != pageSize {
		t.Errorf("%d rows", len(rows))
	}
	v.get("/topics", "page", 999).want(200, "9,951–10,000 of 10,000", "topic-19999")
	v.get("/topics", "q", "TOPIC-123", "page", 2).want(200, "51–100 of 100", "topic-12350")
}

func TestOverviewReportsADatabaseOutage(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	s := newSite(t, db)
	check(s.engine.Resign(t.Context()))
	db.Close()
	visit(t, s.url).get("/").want(200, "Unhealthy", "Throughput")
}

func TestOpenTransactionHidesMessagesUntilAborted(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.addTopic("t", 1)
	s.begin("stuck", "t")
	s.push(queentype.Message{Queue: "t", ID: []byte("later"), Value: []byte("later")})

	v.get("/find", "topic", "t", "id", "later").want(200, "Stored 0 1")
	newer := v.get("/topic", "topic", "t").want(200, "No messages", "open transaction hides 2 offsets").all(`data-newer="([^"]+)"`)[0]
	started := v.get("/transactions").want(200, "stuck", "t 0").all(`started=(\d+)`)[0]
	v.post("/transactions/abort", "id", "stuck", "started", 1, "confirm", "yes").want(409, "already ended")
	v.post("/transactions/abort", "id", "stuck", "started", started).want(200, "Abort the transaction of stuck?")
	v.post("/transactions/abort", "id", "stuck", "started", started, "confirm", "yes").want(200, "No open transactions")
	v.do("GET", newer, "").want(200, "later").lacks("uncommitted")
}
