//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startMonitors reads __consumer_offsets at every broker, so that all of them fill it. The offset of a
// group that only advances must never go back there, and must reach the end of its queue.
func startMonitors(s *scenario) workload {
	const queue, group = "monitored", "monitored"
	s.createTopic(queue, 1, nil, fields{"dedupWindowSeconds": 86400})
	var end atomic.Int64
	s.write(500*time.Millisecond, func(*rand.Rand) error {
		_, err := s.push(queue, "0", fmt.Sprint("m-", end.Load()))
		end.Add(1)
		return err
	})
	s.consume(500*time.Millisecond, func(*rand.Rand) error {
		got, err := s.pop(queue, group, "")
		if err != nil {
			return err
		}
		return s.ack("completed", got)
	})

	seen := make([]atomic.Int64, len(s.site.Nodes))
	for i, n := range s.site.Nodes {
		monitor := s.kafka(append(s.site.onlyAt(n.Kafka.Addr()), kgo.ConsumeTopics("__consumer_offsets"), kgo.FetchMaxWait(time.Second))...)
		last := int64(-1) // of the records; a client may read some again after a new database epoch
		s.consume(100*time.Millisecond, func(*rand.Rand) error {
			ctx, cancel := context.WithTimeout(s.ctx, time.Second)
			defer cancel()
			for r := range monitor.PollFetches(ctx).RecordsAll() {
				var key kmsg.OffsetCommitKey
				if key.ReadFrom(r.Key) != nil || key.Group != group || key.Topic != queue || r.Offset <= last {
					continue
				}
				var value kmsg.OffsetCommitValue
				if err := value.ReadFrom(r.Value); err != nil || value.Offset < seen[i].Load() {
					return fmt.Errorf("record %d of __consumer_offsets has offset %d after %d, with the error %w", r.Offset, value.Offset, seen[i].Load(), err)
				}
				seen[i].Store(value.Offset)
				last = r.Offset
			}
			return nil
		})
	}
	lowest := func() int {
		var offsets []int
		for i, n := range s.site.Nodes {
			if !n.leftDown.Load() { // a monitor connects to no other broker
				offsets = append(offsets, int(seen[i].Load()))
			}
		}
		return slices.Min(offsets)
	}
	return workload{progress: lowest, check: func() (string, error) {
		return fmt.Sprint(end.Load(), " commits"), s.eventually(func() error {
			if lowest() != int(end.Load()) {
				return fmt.Errorf("a monitor sees offset %d, want %d", lowest(), end.Load())
			}
			return nil
		})
	}}
}
