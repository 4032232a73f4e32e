//go:build long

package main

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lookupThenPush checks that a topic created by a Metadata request still deduplicates pushes.
func (s cliSession) lookupThenPush() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka))
	if err != nil {
		s.Fatal(err)
	}
	defer client.Close()
	lookup := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("refunds")}}, AllowAutoTopicCreation: true}
	if _, err := lookup.RequestWith(s.Context(), client); err != nil {
		s.Fatal(err)
	}
	s.ok("topic describe refunds", `"queen.dedup.window.seconds":"0"`)
	s.ok("push refunds 1 --id a", `"queued","offset":0}]\n$`)
	s.ok("push refunds 1 --id a", `"duplicate"`)
}

func (s cliSession) replayInACompactedTopic() {
	s.ok("topic create prices -c cleanup.policy=compact -c queen.dedup.window.seconds=0", "prices")
	s.ok("push prices 1 --key k --id old", `"warning":"dedup_off"`)
	_, popped, _ := runQueenWithStdin("", s.args("pop prices")...)
	s.expect("ack --status dlq", popped, 0, "deadLettered")
	s.ok("push prices 2 --key k", "queued")
	s.ok("dlq replay prices", `"replayed":1`)
	s.ok("pop prices", `"transactionId":"old"`)
}
