//go:build long

package chaos

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/chaos/sharecheck"
)

// configureShareGroup uses SQL, because the Kafka API refuses locks below 15 seconds.
func (s *scenario) configureShareGroup(group string, deliveries int, lock time.Duration) {
	_, err := s.queryInt(`INSERT INTO queen.group_configs (group_name, configs) VALUES ($1, $2) RETURNING 1`, group, map[string]string{
		"share.auto.offset.reset": "earliest", "share.delivery.count.limit": fmt.Sprint(deliveries), "share.record.lock.duration.ms": fmt.Sprint(lock.Milliseconds()),
	})
	s.must(err)
}

// shareConsumer fetches all partitions from one broker, whether or not that broker leads them.
type shareConsumer struct {
	group, member string
	topicID       [16]byte
	partitions    int
	broker        *kgo.Broker
	epoch         int32
	held          []heldRecord // acquired by the last fetch
	failed        bool         // the last fetch had an error
}

type heldRecord struct {
	job
	sharecheck.Delivery
}

// newShareConsumer uses the first seed broker of a client with these options.
func (s *scenario) newShareConsumer(group, member, topic string, partitions int, opts ...kgo.Opt) *shareConsumer {
	topics, err := kadm.NewClient(s.kafka()).ListTopics(s.ctx, topic)
	s.must(err, topics.Error())
	return &shareConsumer{group: group, member: member, topicID: topics[topic].ID, partitions: partitions, broker: s.kafka(opts...).SeedBrokers()[0]}
}

// fetch sends one ShareFetch, which acknowledges the held records and replaces them. It returns
// the partitions whose acknowledgements succeeded.
func (c *shareConsumer) fetch(ctx context.Context, records int32, mode int8) (acknowledged map[int32]bool) {
	topic := kmsg.ShareFetchRequestTopic{TopicID: c.topicID}
	for number := range int32(c.partitions) {
		topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: number})
	}
	for _, h := range c.held {
		if p := &topic.Partitions[h.Partition]; h.Action != sharecheck.Abandon {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: h.Offset, LastOffset: h.Offset, AcknowledgeTypes: []int8{int8(h.Action)},
			})
		}
	}
	resp, err := (&kmsg.ShareFetchRequest{
		GroupID: &c.group, MemberID: &c.member, ShareSessionEpoch: c.epoch, Topics: []kmsg.ShareFetchRequestTopic{topic},
		MaxWaitMillis: 200, MaxBytes: 1 << 20, MaxRecords: records, ShareAcquireMode: mode,
	}).RequestWith(ctx, c.broker)
	c.failed = err != nil || resp.ErrorCode != 0
	c.epoch++
	if c.failed {
		c.epoch, resp = 0, &kmsg.ShareFetchResponse{}
	}
	c.held, acknowledged = nil, map[int32]bool{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			acknowledged[p.Partition] = p.AcknowledgeErrorCode == 0
			c.failed = c.failed || p.ErrorCode != 0
			for _, a := range p.AcquiredRecords {
				for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
					c.held = append(c.held, heldRecord{job{c.group, p.Partition, offset}, sharecheck.Delivery{Count: int(a.DeliveryCount), Action: sharecheck.Accept}})
				}
			}
		}
	}
	return acknowledged
}

// acceptAndFetch accepts the records of the previous call, and returns the next ones.
func (c *shareConsumer) acceptAndFetch(ctx context.Context) (acquired []job) {
	c.fetch(ctx, 100, 0)
	for _, h := range c.held {
		acquired = append(acquired, h.job)
	}
	return acquired
}
