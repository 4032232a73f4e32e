//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/zeebo/xxh3"
)

// startLiveSeek rewinds a Kafka group whose members commit all the time. After each seek they must
// receive every message again, so a seek that a commit undoes leaves the workload stuck. The group
// shares its coordinator slot with the transactional pipeline, which each seek therefore reloads.
func startLiveSeek(s *scenario) workload {
	const topic, messages = "rewound", 12
	group := groupInSlotOf("pipeline")
	s.createTopic(topic, 2, nil, nil)
	for i := range messages {
		_, err := s.push(topic, fmt.Sprint(i%2), fmt.Sprint("message-", i))
		s.must(err)
	}
	var mu sync.Mutex
	received := map[[2]int64]bool{} // since the last seek began
	for _, protocol := range [][]kgo.Opt{nil, {kgo.ServerSideBalancer()}} {
		member := s.kafka(append(protocol, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.HeartbeatInterval(time.Second), kgo.SessionTimeout(10*time.Second), kgo.RebalanceTimeout(10*time.Second), kgo.FetchMaxWait(time.Second))...)
		s.consume(100*time.Millisecond, func(*rand.Rand) error {
			ctx, cancel := context.WithTimeout(s.ctx, 200*time.Millisecond)
			defer cancel()
			for _, r := range member.PollFetches(ctx).Records() {
				mu.Lock()
				received[[2]int64{int64(r.Partition), r.Offset}] = true
				mu.Unlock()
			}
			commitAgain(s.ctx, member)
			return nil
		})
	}
	var seeks atomic.Int64
	complete := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(received) >= messages
	}
	s.write(3*time.Second, func(*rand.Rand) error {
		if !complete() {
			return nil
		}
		mu.Lock()
		clear(received)
		mu.Unlock()
		defer seeks.Add(1)
		return s.call(http.MethodPost, "consumer-groups/"+group+"/queues/"+topic+"/seek", fields{"toStart": true}, nil)
	})
	return workload{progress: func() int { return int(seeks.Load()) }, check: func() (string, error) {
		return fmt.Sprint(seeks.Load(), " seeks"), s.eventually(func() error {
			if !complete() {
				return fmt.Errorf("group %s did not receive every message after its last seek", group)
			}
			return nil
		})
	}}
}

// commitAgain commits a member's position even if it has not moved, unless the member has rejoined
// since it read that position.
func commitAgain(ctx context.Context, member *kgo.Client) {
	id, generation := member.GroupMetadata()
	offsets := member.CommittedOffsets()
	for topic, partitions := range member.UncommittedOffsets() {
		if offsets == nil {
			offsets = map[string]map[int32]kgo.EpochOffset{}
		}
		offsets[topic] = partitions
	}
	member.CommitOffsetsSync(kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		if req.MemberID != id || req.Generation != generation || generation < 0 {
			return context.Canceled
		}
		return nil
	}), offsets, nil)
}

// groupInSlotOf returns another group with the same coordinator slot.
func groupInSlotOf(other string) string {
	const slots = 64
	for i := 0; ; i++ {
		if group := fmt.Sprint("rewinding-", i); xxh3.HashString(group)%slots == xxh3.HashString(other)%slots {
			return group
		}
	}
}
