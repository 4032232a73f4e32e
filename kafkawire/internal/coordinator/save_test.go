package coordinator

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// oneSlot is an engine with one slot, for tests on synctest's clock. It keeps no records.
type oneSlot struct {
	owner atomic.Pointer[queentype.Coordination]
	down  atomic.Bool
	delay atomic.Int64 // of each write
}

func (*oneSlot) Cluster() queentype.Cluster { return queentype.Cluster{} }

func (s *oneSlot) OwnedSlots() []store.Fence {
	if owner := s.owner.Load(); owner.Mine {
		return []store.Fence{owner.Fence}
	}
	return nil
}

func (*oneSlot) ReadGroupRecords(_ context.Context, fences []store.Fence) ([]store.SlotRecords, error) {
	return []store.SlotRecords{{Fence: fences[0]}}, nil
}

func (s *oneSlot) WriteGroupRecords(context.Context, store.SlotRecords) (int64, error) {
	<-time.After(time.Duration(s.delay.Load()))
	if s.down.Load() {
		return 0, queentype.ErrUnavailable
	}
	return 1, nil
}

func openOneSlot(t *testing.T) (*Coordinator, *oneSlot) {
	s := &oneSlot{}
	s.owner.Store(&queentype.Coordination{Fence: ownFence, Mine: true, Known: true})
	c := Open(t.Context(), Config{
		GroupsMax: 100, BytesMax: 1 << 20, Store: s, Log: slog.New(slog.DiscardHandler),
		Classic:  classicgroup.Limits{MembersMax: 10, BytesMax: 1 << 20},
		Consumer: consumergroup.Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: time.Minute},
	}, func(string) queentype.Coordination { return *s.owner.Load() })
	t.Cleanup(c.Close)
	synctest.Wait()
	return c, s
}

func TestJoinIsRetriableWhileWritesFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openOneSlot(t)
		join := &consumergroup.HeartbeatRequest{MemberID: "m", InstanceID: "i", HasOwned: true}
		for _, want := range []int16{errcode.CoordinatorNotAvailable, errcode.CoordinatorNotAvailable, errcode.None} {
			s.down.Store(want != errcode.None)
			a := c.ConsumerHeartbeat("g", ownFence, join, consumergroup.NewTopicImage(nil))
			if code := c.AwaitStored(t.Context(), "g", ownFence); a.Code != errcode.None || code != want {
				t.Fatalf("%+v, then code %d; want %d", a, code, want)
			}
		}
	})
}

func TestASessionDoesNotExpireWhileItsJoinOrSyncIsWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openOneSlot(t)
		s.delay.Store(int64(4 * time.Second))
		join := newJoin(900 * time.Millisecond)
		join.RebalanceTimeout = join.SessionTimeout // as in JoinGroup v0
		joined, err := c.Join(t.Context(), "g", ownFence, join)
		if err != nil || joined.Code != errcode.None {
			t.Fatalf("Join: code %d, %v", joined.Code, err)
		}
		synced, err := c.Sync(t.Context(), "g", ownFence, classicgroup.SyncRequest{MemberID: joined.MemberID, Generation: joined.Generation})
		if code := c.Heartbeat("g", ownFence, joined.MemberID, "", joined.Generation); err != nil || synced.Code != errcode.None || code != errcode.None {
			t.Errorf("Sync: code %d, %v; Heartbeat: code %d", synced.Code, err, code)
		}
	})
}

func TestASlowCommitDoesNotHoldUpARebalance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := openOneSlot(t)
		join := newJoin(time.Minute)
		join.RebalanceTimeout = 3 * time.Second
		joined, err := c.Join(t.Context(), "g", ownFence, join)
		if err != nil || joined.Code != errcode.None {
			t.Fatalf("Join: code %d, %v", joined.Code, err)
		}
		defer c.KeepSession(t.Context(), "g", ownFence, joined.MemberID)()
		<-time.After(4 * time.Second)
		if code := c.Heartbeat("g", ownFence, joined.MemberID, "", joined.Generation); code != errcode.UnknownMemberID {
			t.Errorf("Heartbeat of a member that has sent no SyncGroup in time: code %d", code)
		}
	})
}

// A request can hold a fence from before its slot moved. Its member must not be told to rejoin.
func TestHandoverNeverMakesMembersUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, s := openOneSlot(t)
		stabilize(t, c, "g")
		var member string
		c.ViewClassic("g", ownFence, func(g *classicgroup.Group) { member = g.Members()[0].ID })
		for _, step := range []struct {
			owner queentype.Coordination
			want  int16
		}{
			{queentype.Coordination{Fence: ownFence}, errcode.None}, // the handover may still fail
			{queentype.Coordination{Fence: store.Fence{Slot: ownFence.Slot, Epoch: 2}, Known: true}, errcode.NotCoordinator},
		} {
			s.owner.Store(&step.owner)
			<-time.After(time.Minute)
			synced, err := c.Sync(t.Context(), "g", ownFence, classicgroup.SyncRequest{MemberID: member, Generation: 1})
			for name, code := range map[string]int16{
				"Sync": synced.Code, "Heartbeat": c.Heartbeat("g", ownFence, member, "", 1),
				"ValidateCommit": c.ValidateCommit("g", ownFence, member, "", 1, 9, nil), "AwaitStored": c.AwaitStored(t.Context(), "g", ownFence),
			} {
				if err != nil || code != step.want {
					t.Errorf("%s in epoch %d: code %d, %v; want %d", name, step.owner.Epoch, code, err, step.want)
				}
			}
		}
	})
}
