//go:build long

package consumergroup

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestConsumerGroupModel lets clients join, crash, resubscribe, stall, lose responses and
// leave, while topics are created, grown and deleted. No partition may ever have two owners.
// In the end, every subscribed partition must belong to a subscriber.
func TestConsumerGroupModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := &simulation{t: t, now: time.Unix(1_000_000, 0), g: New(modelLimits), partitions: map[string]int{"a": 4}, epochs: map[string]int32{}}
		w.publishTopics()
		for range rapid.IntRange(0, 100).Draw(t, "churn") {
			w.disturb()
			if rapid.IntRange(0, 9).Draw(t, "takeover") == 9 {
				w.takeOver()
			}
			w.advance(time.Duration(rapid.IntRange(0, 9000).Draw(t, "ms")) * time.Millisecond)
		}
		for _, c := range w.clients {
			c.wakeAt, c.lostAnswer = w.now, false
		}
		w.advance(3 * time.Minute) // sessions end within 45 s, rebalances within 60 s
		w.checkConverged()
	})
}
