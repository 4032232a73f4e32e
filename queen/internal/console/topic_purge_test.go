package console

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestTopicIsPurgedAfterConfirmation(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	purge := func(pairs ...any) response { return v.post("/topic/purge-messages", append(pairs, "topic", "q")...) }
	s.addTopic("q", 1001) // more than one call purges
	for _, partition := range []string{"0", "0", "0", "1", "1000"} {
		s.push(queentype.Message{Queue: "q", Partition: partition, Value: []byte("m")})
	}
	purge().want(200, "Purge q?", "All messages of all partitions")
	purge("confirm", "yes").want(400, "does not match")
	purge("before", "offset", "at", 1).want(400, "name a partition", "Delete up to")
	purge("before", "time", "confirm", "q").want(400, "the time")
	purge("before", "soon", "confirm", "q").want(400, "soon")

	at := purge("before", "time", "at", "-1h").want(200).all(`name="at" value="([^"]*)"`)[0]
	if _, err := time.Parse(time.RFC3339, at); err != nil {
		t.Errorf("the confirmation repeats the time as %q, which can move", at)
	}
	purge("before", "time", "at", at, "confirm", "q").want(200, "Purged 0 messages")
	purge("before", "offset", "at", 2, "partition", "0", "confirm", "q").want(200, "Purged 2 messages")
	purge("partition", "1", "confirm", "q").want(200, "Purged 1 message.")
	purge("confirm", "q").want(200, "Purged 2 messages")
}

func TestAPurgeCountsOnlyMessages(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	producer := must(kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr().String()), kgo.TransactionalID("p")))
	defer producer.Close()
	for _, topic := range []string{"console", "http"} {
		s.addTopic(topic, 1)
		s.push(queentype.Message{Queue: topic, Value: []byte("plain")})
		for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
			check(producer.BeginTransaction())
			check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("m")}).FirstErr())
			check(producer.EndTransaction(t.Context(), end))
		}
		poll.Until(t, "the last marker", func() bool {
			return must(s.engine.Fetch(t.Context(), queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: topic, Partition: "0", MaxBytes: 1 << 20}}}))[0].HighWatermark >= 7
		})
	}
	v.post("/topic/purge-messages", "topic", "console", "partition", 0, "before", "offset", "at", 4).want(200, "Now 2 messages")
	v.post("/topic/purge-messages", "topic", "console", "confirm", "console").want(200, "Purged 3 messages")
	res, err := http.Post(s.url+"/api/v1/resources/queues/http/purge", "application/json", strings.NewReader("{}"))
	check(err)
	defer res.Body.Close()
	if got := string(must(io.ReadAll(res.Body))); !strings.Contains(got, `"logStartOffset":7,"highWatermark":7,"purged":3}`) {
		t.Errorf("the HTTP API responds with %s", got)
	}

	s.begin("open", "console")
	v.post("/topic/purge-messages", "topic", "console").want(200, "Now at most 1 message")
}
