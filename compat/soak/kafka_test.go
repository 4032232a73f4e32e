//go:build soak

package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

func (l *load) startKafka() {
	l.monitor() // before a group creates the topic
	var topics []string
	for _, mode := range storageModes {
		topics = append(topics, l.createTopic("events-"+mode, map[string]string{"queen.storage": mode}))
	}
	classic, kip848, shared, piped := l.newGroup("classic"), l.newGroup("kip848"), l.newGroup("share"), l.newGroup("transactions")
	l.produce(topics[0], 300*time.Millisecond, 300, classic, kip848, shared, piped)
	l.produce(topics[1], 500*time.Millisecond, 2000, classic, kip848)
	l.produce(topics[2], time.Second, 10_000, classic, kip848)
	l.consume(classic, 2, kgo.ConsumeTopics(topics...), kgo.ConsumerGroup(classic.group))
	l.consume(kip848, 2, kgo.ConsumeTopics(topics...), kgo.ConsumerGroup(kip848.group), kgo.ServerSideBalancer())
	l.consumeShared(shared, topics[0])
	l.pipeline(topics[0], piped)
	l.compact()
	l.passingGroups(topics[0])
}

// monitor reads __consumer_offsets, from the start with each new client.
func (l *load) monitor() {
	topic := l.createTopic("__consumer_offsets", map[string]string{"cleanup.policy": "compact", "segment.ms": "10s", "delete.retention.ms": "1m"})
	l.withClients(l.readers, time.Second, "monitor", 100, []kgo.Opt{kgo.ConsumeTopics(topic)}, func(ctx context.Context, _ int, cl *kgo.Client) error {
		_, err := pollRecords(ctx, cl)
		return err
	})
}

func (l *load) createTopic(name string, configs map[string]string) string {
	all := map[string]*string{"retention.ms": new(fmt.Sprint(retention.Milliseconds()))}
	for config, value := range configs {
		all[config] = &value
	}
	_, err := l.via(0).CreateTopic(l.t.Context(), name, api.TopicRequest{Partitions: 3, Configs: all})
	must(l.t, err)
	return name
}

// kafkaOptions returns the options of a client. No two clients have the same client id.
func (l *load) kafkaOptions(more ...kgo.Opt) []kgo.Opt {
	var seeds []string
	for _, b := range l.brokers {
		seeds = append(seeds, b.kafka)
	}
	return append([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID("soak-" + padding(8)),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.FetchMaxWait(time.Second),
	}, more...)
}

// withClients is crew.every with a Kafka client, which is replaced after every lifetime steps. Each
// client is a new producer or member, with new connections.
func (l *load) withClients(c *crew, period time.Duration, name string, lifetime int, opts []kgo.Opt, step func(context.Context, int, *kgo.Client) error) {
	var cl *kgo.Client
	leave := func() {
		if cl != nil {
			cl.Close()
		}
	}
	l.t.Cleanup(func() {
		c.stop()
		leave()
	})
	c.every(period, name, func(ctx context.Context, i int) (err error) {
		if i%lifetime == 0 {
			leave()
			cl, err = kgo.NewClient(l.kafkaOptions(opts...)...)
			if err != nil {
				return err
			}
		}
		return step(ctx, i, cl)
	})
}

// pollRecords returns the records that arrive within a second.
func pollRecords(ctx context.Context, from interface {
	PollFetches(context.Context) kgo.Fetches
},
) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := from.PollFetches(ctx)
	for _, e := range fetches.Errors() {
		if !errors.Is(e.Err, context.DeadlineExceeded) {
			return fetches.Records(), e.Err
		}
	}
	return fetches.Records(), nil
}

// produce writes with idempotent producers.
func (l *load) produce(topic string, period time.Duration, size int, groups ...*pending) {
	const lifetime = 20
	l.withClients(l.writers, period, "produce to "+topic, lifetime, nil, func(ctx context.Context, i int, cl *kgo.Client) error {
		var records []*kgo.Record
		for range 3 {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: l.newMessage(size, groups...).bytes()})
		}
		send := func() error { return cl.ProduceSync(ctx, records...).FirstErr() }
		if i%lifetime == 0 {
			return send() // it includes connecting
		}
		return l.timed("produce to "+topic, send)
	})
}

// consume runs members of a consumer group. Their lifetimes differ, so that they leave at different times.
func (l *load) consume(group *pending, members int, opts ...kgo.Opt) {
	opts = append(opts, kgo.AutoCommitInterval(time.Second))
	for member := range members {
		l.withClients(l.readers, 500*time.Millisecond, "consume as "+group.group, 60+17*member, opts, func(ctx context.Context, _ int, cl *kgo.Client) error {
			records, err := pollRecords(ctx, cl)
			for _, r := range records {
				if r.Value != nil {
					var m message
					err = errors.Join(err, json.Unmarshal(r.Value, &m), group.consumed(m))
				}
			}
			return err
		})
	}
}

// consumeShared runs a share group that releases some records once, and rejects others.
func (l *load) consumeShared(group *pending, topic string) {
	must(l.t, l.shareFromStart(l.t.Context(), group.group))
	opts := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.ShareGroup(group.group)}
	for member := range 2 {
		l.withClients(l.readers, 500*time.Millisecond, "consume as "+group.group, 60+17*member, opts, func(ctx context.Context, _ int, cl *kgo.Client) error {
			records, err := pollRecords(ctx, cl)
			for _, r := range records {
				var m message
				err = errors.Join(err, json.Unmarshal(r.Value, &m))
				switch {
				case r.Offset%10 == 0 && r.DeliveryCount() == 1:
					r.Ack(kgo.AckRelease)
					continue
				case r.Offset%50 == 1:
					r.Ack(kgo.AckReject)
				default:
					r.Ack(kgo.AckAccept)
				}
				err = errors.Join(err, group.consumed(m))
			}
			return err
		})
	}
	l.writers.every(30*time.Second, "purge dead letters", func(ctx context.Context, i int) error {
		_, err := l.via(i).DeleteDeadLetters(ctx, url.Values{"queue": {topic}})
		return err
	})
}

func (l *load) shareFromStart(ctx context.Context, group string) error {
	_, err := l.via(0).AlterGroupConfigs(ctx, group, map[string]*string{"share.auto.offset.reset": new("earliest")})
	return err
}

// pipeline copies a topic in transactions that include its offsets, and aborts every fifth. Each
// session has a new transactional id.
func (l *load) pipeline(input string, group *pending) {
	output := l.createTopic("transactions", map[string]string{"queen.storage": "tiered"})
	l.consume(group, 1, kgo.ConsumeTopics(output), kgo.ConsumerGroup(group.group), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	l.readers.every(5*time.Second, "pipeline", func(ctx context.Context, i int) error {
		s, err := kgo.NewGroupTransactSession(l.kafkaOptions(kgo.TransactionalID(fmt.Sprint("pipeline-", i)), kgo.ConsumerGroup("pipeline"), kgo.ConsumeTopics(input))...)
		if err != nil {
			return err
		}
		defer s.Close()
		for n := 0; n < 10 && err == nil; n++ {
			err = l.copyInTransaction(ctx, s, output, n%5 != 3)
		}
		return err
	})
}

func (l *load) copyInTransaction(ctx context.Context, s *kgo.GroupTransactSession, output string, commit bool) error {
	records, err := pollRecords(ctx, s)
	if err != nil || len(records) == 0 {
		return err
	}
	var copies []*kgo.Record
	for _, r := range records {
		value := r.Value
		if !commit {
			value = message{Void: true}.bytes()
		}
		copies = append(copies, &kgo.Record{Topic: output, Key: r.Key, Value: value})
	}
	if err := s.Begin(); err != nil {
		return err
	}
	if err := s.ProduceSync(ctx, copies...).FirstErr(); err != nil {
		return err
	}
	return l.timed("end Kafka transaction", func() error {
		_, err := s.End(ctx, kgo.TransactionEndTry(commit))
		return err
	})
}

// compact writes to compacted topics. A few keys are overwritten forever, and the others get a
// tombstone after a minute.
func (l *load) compact() {
	const period, keyLifetime = 500 * time.Millisecond, 120 // steps
	group := l.newGroup("compacted")
	var topics []string
	for _, mode := range storageModes[:2] {
		topics = append(topics, l.createTopic("compacted-"+mode, map[string]string{
			"queen.storage": mode, "cleanup.policy": "compact", "min.compaction.lag.ms": "1m", "max.compaction.lag.ms": "2m",
			"segment.ms": "10s", "delete.retention.ms": "1m",
		}))
	}
	l.consume(group, 1, kgo.ConsumeTopics(topics...), kgo.ConsumerGroup(group.group))
	l.withClients(l.writers, period, "produce to compacted topics", 60, nil, func(ctx context.Context, i int, cl *kgo.Client) error {
		topic := topics[i%len(topics)]
		return cl.ProduceSync(ctx,
			&kgo.Record{Topic: topic, Key: fmt.Append(nil, "hot-", i%21), Value: l.newMessage(200, group).bytes()},
			&kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: l.newMessage(200, group).bytes()},
			&kgo.Record{Topic: topic, Key: fmt.Append(nil, i-keyLifetime)},
		).FirstErr()
	})
}

// passingGroups uses each group name once. Consumer groups are left to expire. Share groups and
// their configs never expire, so they are deleted.
func (l *load) passingGroups(topic string) {
	join := func(ctx context.Context, use func(*kgo.Client) error, opts ...kgo.Opt) error {
		cl, err := kgo.NewClient(l.kafkaOptions(append(opts, kgo.ConsumeTopics(topic))...)...)
		if err != nil {
			return err
		}
		defer cl.Close()
		if _, err := pollRecords(ctx, cl); err != nil {
			return err
		}
		return use(cl)
	}
	l.writers.every(3*time.Second, "passing consumer group", func(ctx context.Context, i int) error {
		opts := []kgo.Opt{kgo.ConsumerGroup(fmt.Sprint("passing-", i))}
		if i%2 == 0 {
			opts = append(opts, kgo.ServerSideBalancer())
		}
		return join(ctx, func(cl *kgo.Client) error { return cl.CommitUncommittedOffsets(ctx) }, opts...)
	})
	l.withClients(l.writers, 10*time.Second, "passing share group", 10, nil, func(ctx context.Context, i int, admin *kgo.Client) error {
		group := fmt.Sprint("passing-share-", i)
		err := errors.Join(l.shareFromStart(ctx, group), join(ctx, func(cl *kgo.Client) error { return cl.FlushAcks(ctx) }, kgo.ShareGroup(group)))
		if err != nil {
			return err
		}
		if _, err := kadm.NewClient(admin).ListGroups(ctx); err != nil {
			return err
		}
		if _, err := l.via(i).AlterGroupConfigs(ctx, group, map[string]*string{"share.auto.offset.reset": nil}); err != nil {
			return err
		}
		return poll.Within(time.Minute).Retry(ctx, func() error { // until the member's locks are gone
			if _, err := l.via(i).DeleteGroup(ctx, group, "", nil); !client.HasCode(err, "unknown_group") {
				return err
			}
			return nil
		})
	})
}
