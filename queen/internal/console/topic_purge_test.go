package console

import (
	"testing"
	"time"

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
