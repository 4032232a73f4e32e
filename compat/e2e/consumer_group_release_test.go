//go:build release

package e2e

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// Members of a KIP-848 group find the new coordinator after theirs is killed, and keep consuming.
func TestConsumerGroupSurvivesItsCoordinator(t *testing.T) {
	t.Parallel()
	ctx, dir := harness.Within(t, 3*time.Minute), harness.Server(t)
	brokers := []*broker.Process{
		harness.Second(t, dir, "QUEEN_KAFKA_GROUP_HEARTBEAT=500ms"), harness.Second(t, dir, "QUEEN_KAFKA_GROUP_HEARTBEAT=500ms"),
	}
	seeds := kgo.SeedBrokers(brokers[0].Kafka, brokers[1].Kafka)
	const topic, partitions, n = "survive", 6, 300
	producer := harness.Kafka(t, brokers[0], seeds, kgo.DefaultProduceTopic(topic), kgo.UnknownTopicRetries(-1))
	adm := kadm.NewClient(producer)
	if _, err := adm.CreateTopic(ctx, partitions, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	coordinator := func(group string) string {
		t.Helper()
		for {
			c := adm.FindGroupCoordinators(ctx, group)[group]
			if c.Err == nil {
				return fmt.Sprintf("%s:%d", c.Host, c.Port)
			}
			if !shortly(ctx, 50*time.Millisecond) { // coordinator slots are moving
				t.Fatal(c.Err)
			}
		}
	}
	// Find a group that one of the two brokers coordinates. The third broker runs the database and
	// must not be killed.
	group, at := "", ""
	for i := 0; at != brokers[0].Kafka && at != brokers[1].Kafka; i++ {
		group = fmt.Sprint("survivors-", i)
		at = coordinator(group)
		if i%100 == 99 && !shortly(ctx, 50*time.Millisecond) {
			t.Fatal("neither of two brokers coordinates any of many groups")
		}
	}
	produced := 0
	produce := func() {
		t.Helper()
		var rs []*kgo.Record
		for range n {
			rs = append(rs, &kgo.Record{Value: fmt.Append(nil, produced)})
			produced++
		}
		if err := producer.ProduceSync(ctx, rs...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	var mu sync.Mutex
	seen, news := map[string]int{}, make(chan struct{}, 1)
	until := func(what string) {
		t.Helper()
		for {
			mu.Lock()
			got := len(seen)
			mu.Unlock()
			if got == produced {
				return
			}
			select {
			case <-news:
			case <-ctx.Done():
				t.Fatalf("%s: %d of %d records came", what, got, produced)
			}
		}
	}
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	for range 3 {
		cl := harness.Kafka(t, brokers[0], seeds, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.ServerSideBalancer(),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.AlwaysRetryEOF(),
			// franz-go 1.22 does not look for a new coordinator after a failed heartbeat, only once
			// the broker has left the metadata.
			kgo.MetadataMaxAge(time.Second), kgo.MetadataMinAge(100*time.Millisecond))
		reading.Go(func() {
			for {
				fs := pollBriefly(ctx, cl, 0)
				if fs.IsClientClosed() || ctx.Err() != nil {
					return
				}
				mu.Lock()
				fs.EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++ })
				mu.Unlock()
				// This may fail while the coordinator moves. The next iteration retries.
				_ = cl.CommitUncommittedOffsets(ctx)
				select {
				case news <- struct{}{}:
				default:
				}
			}
		})
		t.Cleanup(cl.CloseAllowingRebalance)
	}
	produce()
	until("with both brokers")
	at = coordinator(group) // it may have moved while the brokers were joining
	left := brokers[0]
	for i, p := range brokers {
		if p.Kafka == at {
			left = brokers[1-i]
			if err := p.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce()
	until("with one broker less")
	// Use a new client, because the old one keeps trying the killed coordinator.
	cl := harness.Kafka(t, left)
	adm = kadm.NewClient(cl)
	for coordinator(group) == at {
		if !shortly(ctx, 100*time.Millisecond) {
			t.Fatalf("%s, which was killed, still coordinates", at)
		}
	}
	produce()
	until("with another coordinator")
	// The new coordinator must know all members, and every record must be committed.
	for {
		members := 0
		describe := kmsg.NewPtrConsumerGroupDescribeRequest()
		describe.Groups = []string{group}
		if d, err := describe.RequestWith(ctx, cl); err == nil {
			members = len(d.Groups[0].Members)
		}
		committed := int64(0)
		offsets, err := adm.FetchOffsets(ctx, group)
		offsets.Each(func(o kadm.OffsetResponse) { committed += o.At })
		if err == nil && committed == int64(produced) && members == 3 {
			break
		}
		if !shortly(ctx, 100*time.Millisecond) {
			t.Fatalf("%d members, %d of %d records are committed, %v", members, committed, produced, err)
		}
	}
}
