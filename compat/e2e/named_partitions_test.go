//go:build release

package e2e

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// Consumers that start at the end and have never committed get the first message of each new partition,
// also where their own lookup has created the queue as a topic.
func TestRunningConsumersReadNewNamedPartitions(t *testing.T) {
	t.Parallel()
	const heartbeat = "QUEEN_KAFKA_GROUP_HEARTBEAT=500ms"
	dir := broker.TempDataDir(t)
	brokers := []*broker.Process{harness.Start(t, broker.Config{DataDir: dir, Env: []string{heartbeat}})}
	brokers = append(brokers, harness.Second(t, dir, heartbeat), harness.Second(t, dir, heartbeat))
	for protocol, join := range map[string]func(group string) []kgo.Opt{
		"classic": func(g string) []kgo.Opt { return []kgo.Opt{kgo.ConsumerGroup(g), kgo.DisableAutoCommit()} },
		"consumer": func(g string) []kgo.Opt {
			return []kgo.Opt{kgo.ConsumerGroup(g), kgo.DisableAutoCommit(), kgo.ServerSideBalancer()}
		},
		"share": func(g string) []kgo.Opt { return []kgo.Opt{kgo.ShareGroup(g)} },
	} {
		for _, createdBy := range []string{"push", "lookup"} {
			name := protocol + "-" + createdBy
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				ctx := harness.Within(t, 3*time.Minute)
				if createdBy == "push" {
					harness.Push(ctx, t, brokers[0], harness.Item{Queue: name, Partition: "order-0", Payload: "old"})
				}
				var fetching sync.Once
				started := make(chan struct{})
				cl := harness.Kafka(t, brokers[1], append(join(name), kgo.ConsumeTopics(name), kgo.AllowAutoTopicCreation(),
					kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.FetchMaxWait(200*time.Millisecond),
					kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(300*time.Millisecond),
					kgo.WithHooks(onFetch(func() { fetching.Do(func() { close(started) }) })))...)
				select {
				case <-started:
				case <-ctx.Done():
					t.Fatal("the consumer did not start")
				}
				for n, p := range brokers {
					partition := fmt.Sprint("order-", n+1)
					if v := harness.Push(ctx, t, p, harness.Item{Queue: name, Partition: partition, Payload: partition})[0]; v.Status != "queued" {
						t.Fatalf("%+v", v)
					}
				}
				for got := map[string]bool{}; len(got) < len(brokers); {
					cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[string(r.Value)] = true })
					if ctx.Err() != nil || got[`"old"`] {
						t.Fatalf("got %v, want the three new orders", got)
					}
				}
			})
		}
	}

	t.Run("a monitor subscribes no group", func(t *testing.T) {
		t.Parallel()
		ctx := harness.Within(t, 3*time.Minute)
		harness.Push(ctx, t, brokers[0], harness.Item{Queue: "read", Payload: 1}, harness.Item{Queue: "watched", Payload: 1})
		cl := harness.Kafka(t, brokers[0], kgo.ConsumerGroup("reader"), kgo.ConsumeTopics("read"), kgo.DisableAutoCommit())
		if err := cl.PollFetches(ctx).Err(); err != nil {
			t.Fatal(err)
		}
		for _, group := range []string{"reader", "absent"} {
			poll.Until(t, "the monitor has fetched offsets", func() bool { return fetchOffset(ctx, cl, group, "watched") == nil })
		}
		var subscribed string
		err := harness.Database(ctx, t, dir).QueryRow(ctx, `
			SELECT string_agg(q.name || ' ' || k.group_name, ',') FROM queen.kafka_subscriptions k JOIN queen.queues q ON q.id = k.queue_id
			 WHERE q.name IN ('read', 'watched')`).Scan(&subscribed)
		if err != nil || subscribed != "read reader" {
			t.Errorf("subscriptions: %q, %v", subscribed, err)
		}
	})
}

// onFetch is called for each Fetch or ShareFetch that a client sends.
type onFetch func()

func (f onFetch) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() || key == kmsg.ShareFetch.Int16() {
		f()
	}
}

// fetchOffset requests a group's offset in partition 0.
func fetchOffset(ctx context.Context, cl *kgo.Client, group, topic string) error {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
