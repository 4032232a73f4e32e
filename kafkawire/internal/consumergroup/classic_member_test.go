package consumergroup

import (
	"testing"
	"time"

	"queenmq/kafkawire/internal/errcode"
)

func TestExtendSessionPostponesTheSyncOfAClassicMember(t *testing.T) {
	t.Parallel()
	g, start := New(Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: time.Minute}), time.Unix(1, 0)
	joined := g.ClassicJoin(start, &HeartbeatRequest{
		MemberID: "m", SessionTimeout: time.Minute, RebalanceTimeout: 3 * time.Second, HasOwned: true,
		ClassicProtocols: []ClassicProtocol{{Name: "range"}},
	}, true, NewTopicImage(nil))
	if joined.Code != errcode.None {
		t.Fatalf("ClassicJoin: code %d", joined.Code)
	}
	g.ExtendSession(start.Add(2*time.Second), "m")
	if g.Tick(start.Add(4 * time.Second)); g.Len() != 1 {
		t.Error("the member was removed before its postponed deadline")
	}
	if g.Tick(start.Add(5 * time.Second)); g.Len() != 0 {
		t.Error("the member outlived its postponed deadline")
	}
}
