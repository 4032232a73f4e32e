//go:build release

package e2e

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// The consumers have franz-go's defaults, and their only seed is the broker that is killed. On
// three nodes of Apache Kafka, a quarter of them give up their partitions.
func TestDefaultConsumersSurviveAKilledCoordinator(t *testing.T) {
	t.Parallel()
	const consumers, partitions = 60, 3
	dir := broker.TempDataDir(t)
	keeper := harness.Start(t, broker.Config{DataDir: dir})
	victim, _ := harness.Second(t, dir, harness.NoForwarding), harness.Second(t, dir)
	harness.OnAddr(t, keeper.Kafka, harness.CaseMax, func(ctx context.Context, k *suite.T) {
		var groups []string
		for range consumers {
			groups = append(groups, coordinated(k, victim, 3))
		}
		tp := k.Topic(partitions)
		var members []*steadyMember
		var lost atomic.Int64
		for _, group := range groups {
			m := &steadyMember{}
			cl, err := kgo.NewClient(kgo.WithContext(ctx), kgo.SeedBrokers(victim.Kafka), kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name), kgo.WithHooks(m),
				kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {
					if m.moved.Add(1) == 1 {
						lost.Add(1)
					}
				}))
			k.Must(err, "create a consumer")
			t.Cleanup(cl.Close)
			members = append(members, m)
		}
		awaitHeartbeats := func(n int64) {
			for slices.ContainsFunc(members, func(m *steadyMember) bool { return m.heartbeats.Load() < n }) {
				if !k.Pause(50 * time.Millisecond) {
					k.Fatalf("not every consumer got %d heartbeat responses", n)
				}
			}
		}
		awaitHeartbeats(3) // by then, franz-go no longer delays a metadata refresh
		k.Must(victim.Kill(), "kill a broker")
		for _, m := range members {
			m.heartbeats.Store(0)
		}
		awaitHeartbeats(2)
		if n := lost.Load(); n > consumers/10 {
			k.Errorf("%d of %d consumers lost their partitions, want at most a tenth", n, consumers)
		}
		k.Notef("%d of %d consumers lost their partitions", lost.Load(), consumers)
	})
}
