//go:build release

package e2e

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// heartbeatHook is called after each Heartbeat response.
type heartbeatHook func()

func (h heartbeatHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.Heartbeat.Int16() {
		h()
	}
}

// A cooperative franz-go consumer that learns of its removal from JoinGroup must not keep its
// position. It would process records again that another member has committed.
func TestRemovedMemberResumesAtTheCommittedOffset(t *testing.T) {
	t.Parallel()
	for _, removal := range []string{"leave", "seek", "forced deletion"} {
		t.Run(removal, func(t *testing.T) { removedMemberResumes(t, removal) })
	}
}

func removedMemberResumes(t *testing.T, removal string) {
	t.Parallel()
	p := harness.Shared(t)
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		tp, group := k.Topic(1), k.Group()
		w := k.DialTo(k.Coordinator(group))
		w.Produce(tp, 9, -1, suite.Part{Partition: 0, Records: suite.Values("0", "1", "2").Encode()})
		// The client sends one early heartbeat after each join, and then none for minutes.
		heartbeats := make(chan struct{}, 100)
		cl := k.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name), kgo.DisableAutoCommit(),
			kgo.HeartbeatInterval(2*time.Minute), kgo.SessionTimeout(5*time.Minute), kgo.RebalanceTimeout(5*time.Minute),
			kgo.WithHooks(heartbeatHook(func() { heartbeats <- struct{}{} })))
		offsetAfterJoin := func(joins int) int64 {
			k.Until("the consumer has joined", func() bool { return len(heartbeats) >= joins })
			for ctx.Err() == nil {
				if records := cl.PollRecords(ctx, 1).Records(); len(records) > 0 {
					return records[0].Offset
				}
			}
			return -1
		}
		first := offsetAfterJoin(1)
		switch path := "/api/v1/consumer-groups/" + group; removal {
		case "leave":
			member, _ := cl.GroupMetadata()
			k.MustSucceed("LeaveGroup", suite.Ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{Group: group, MemberID: member}, 2).ErrorCode)
		case "seek":
			harness.Call(ctx, t, p, http.MethodPost, path+"/queues/"+tp.Name+"/seek", map[string]bool{"toStart": true}, nil, http.StatusOK)
		default:
			harness.Call(ctx, t, p, http.MethodDelete, path+"?force=true", nil, nil, http.StatusOK)
		}
		k.Until("a commit without a member is accepted", func() bool { return w.Commit(group, tp, 8, suite.Commit{Offset: 2, LeaderEpoch: -1}) == 0 })
		cl.ForceRebalance()
		if second := offsetAfterJoin(2); first != 0 || second != 2 {
			k.Errorf("read offsets %d and %d, want 0 and 2", first, second)
		}
	})
}
