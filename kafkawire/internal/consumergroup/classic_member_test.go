package consumergroup

import (
	"testing"
	"time"

	"queenmq/kafkawire/internal/errcode"
)

func TestOnlyARebalancingMemberGetsMoreTimeToSync(t *testing.T) {
	t.Parallel()
	for rebalancing, removedAfter := range map[bool]time.Duration{true: 5 * time.Second, false: 3 * time.Second} {
		g, start := New(Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: time.Minute}), time.Unix(1, 0)
		joined := g.ClassicJoin(start, &HeartbeatRequest{
			MemberID: "m", SessionTimeout: time.Minute, RebalanceTimeout: 3 * time.Second, HasOwned: true,
			ClassicProtocols: []ClassicProtocol{{Name: "range"}},
		}, true, NewTopicImage(nil))
		if joined.Code != errcode.None {
			t.Fatalf("ClassicJoin: code %d", joined.Code)
		}
		g.ExtendSession(start.Add(2*time.Second), "m", rebalancing)
		g.Tick(start.Add(removedAfter - time.Millisecond))
		if g.Len() != 1 {
			t.Errorf("rebalancing=%t: the member was removed before %s", rebalancing, removedAfter)
		}
		g.Tick(start.Add(removedAfter))
		if g.Len() != 0 {
			t.Errorf("rebalancing=%t: the member is still there after %s", rebalancing, removedAfter)
		}
	}
}
