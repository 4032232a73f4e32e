package coordinator

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ownFence is the fence under which openOwner's coordinator owns every group.
var ownFence = store.Fence{Slot: 9, Epoch: 1}

func openOwner(t *testing.T) *Coordinator {
	limits := classicgroup.Limits{MembersMax: 10, PendingMax: 10, BytesMax: 1 << 20, NewMemberTimeout: 5 * time.Minute, EmptyRetention: 10 * time.Minute}
	s := &oneSlot{}
	s.owner.Store(&queentype.Coordination{Fence: ownFence, Mine: true, Known: true})
	cfg := Config{GroupsMax: 100, BytesMax: 1 << 20, Classic: limits, Store: s, Log: slog.New(slog.DiscardHandler)}
	c := Open(t.Context(), cfg, func(string) queentype.Coordination { return *s.owner.Load() })
	t.Cleanup(c.Close)
	if err := c.LoadAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

func newJoin(session time.Duration) classicgroup.JoinRequest {
	return classicgroup.JoinRequest{
		NewMemberID: NewMemberID("test"), ProtocolType: "consumer", Protocols: []classicgroup.Protocol{{Name: "range"}},
		SessionTimeout: session, RebalanceTimeout: 30 * time.Second,
	}
}

// stabilize creates a stable group with one member, whose session lasts 10 seconds.
func stabilize(t *testing.T, c *Coordinator, name string) {
	t.Helper()
	joined, err := c.Join(t.Context(), name, ownFence, newJoin(10*time.Second))
	if err != nil || joined.Code != errcode.None {
		t.Fatalf("Join: %+v, %v", joined, err)
	}
	synced, err := c.Sync(t.Context(), name, ownFence, classicgroup.SyncRequest{MemberID: joined.MemberID, Generation: joined.Generation})
	if err != nil || synced.Code != errcode.None {
		t.Fatalf("Sync: %+v, %v", synced, err)
	}
}

func TestTimersFireInDeadlineOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := openOwner(t)
		first := func(group string, session time.Duration) {
			r := newJoin(session)
			r.RequireKnownID = true
			if resp, err := c.Join(t.Context(), group, ownFence, r); err != nil || resp.Code != errcode.MemberIDRequired {
				t.Fatalf("first Join: %+v, %v", resp, err)
			}
		}
		pending := func(group string) int {
			l := c.lock(group, ownFence, false)
			if l == nil {
				return 0
			}
			defer l.mu.Unlock()
			return l.classic.PendingLen()
		}
		first("c", 10*time.Second)
		first("b", 20*time.Second)
		first("a", 30*time.Second)
		first("a", 6*time.Second) // a now has the earliest deadline
		for _, want := range []struct {
			after   time.Duration
			a, b, c int
		}{{6 * time.Second, 1, 1, 1}, {4 * time.Second, 1, 1, 0}, {10 * time.Second, 1, 0, 0}, {10 * time.Second, 0, 0, 0}} {
			<-time.After(want.after)
			synctest.Wait()
			if a, b, c := pending("a"), pending("b"), pending("c"); a != want.a || b != want.b || c != want.c {
				t.Errorf("%v later: %d, %d and %d ids are pending, want %d, %d and %d", want.after, a, b, c, want.a, want.b, want.c)
			}
		}
		if stats := c.Stats(); stats != (Stats{}) {
			t.Errorf("left over: %+v", stats)
		}
	})
}

// A group that stays locked must not delay the timers of other groups.
func TestLockedGroupDoesNotDelayOtherTimers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := openOwner(t)
		stabilize(t, c, "busy")
		stabilize(t, c, "g")
		l := c.lock("busy", ownFence, false)
		<-time.After(time.Minute) // longer than a session
		if n := l.classic.Len(); n != 1 {
			t.Errorf("the locked group has %d members, want the one it had", n)
		}
		l.mu.Unlock()
		other := c.lock("g", ownFence, false)
		if n := other.classic.Len(); n != 0 {
			t.Errorf("the other group has %d members, want none: its session is over", n)
		}
		other.mu.Unlock()
		<-time.After(busyRetryDelay)
		synctest.Wait()
		l = c.lock("busy", ownFence, false)
		if n := l.classic.Len(); n != 0 {
			t.Errorf("after unlocking, the group has %d members, want none", n)
		}
		l.mu.Unlock()
	})
}
