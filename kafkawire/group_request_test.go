package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// wantEmptyGroups checks that the coordinator holds only this many retained empty groups.
func (d *testServer) wantEmptyGroups(groups int) {
	d.t.Helper()
	d.wantGroups(0)
	stats := d.groups.Stats()
	if stats.Empty != groups {
		d.t.Errorf("%d empty groups, want %d", stats.Empty, groups)
	}
}

// wantGroups checks the number of groups and timers, excluding retained empty groups.
func (d *testServer) wantGroups(groups int) {
	d.t.Helper()
	stats := d.groups.Stats()
	if n := stats.Groups - stats.Empty; n != groups || stats.Timers-stats.Empty != groups {
		d.t.Errorf("%d groups with %d timers, want %d; %d empty groups", n, stats.Timers, groups, stats.Empty)
	}
	if groups == 0 && stats.Bytes != 0 {
		d.t.Errorf("%d bytes are counted for no group", stats.Bytes)
	}
}

// twoBrokers makes this broker one of two, the first, which coordinates all groups.
func (d *testServer) twoBrokers() {
	d.fake.setBrokers(queentype.Broker{ID: 1, Host: "one.test", Port: 9092}, queentype.Broker{ID: 2, Host: "two.test", Port: 9093})
}

func TestOnlyTheCoordinatorServesAGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		d.twoBrokers()
		a, b := d.dial(), d.dial()
		ra := a.joinAsLeader("g")
		waits := joinGroup(3, "g", "")
		corr := b.send(waits)
		synctest.Wait()

		began := time.Now()
		d.fake.setCoordinator(2)
		b.want("a join that waits", b.receive(waits, corr).(*kmsg.JoinGroupResponse).ErrorCode, errcode.NotCoordinator)
		if waited := time.Since(began); waited > coordinator.OwnershipPollInterval {
			t.Errorf("it was told after %v", waited)
		}
		d.wantGroups(0)
		a.want("JoinGroup", ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID)).ErrorCode, errcode.NotCoordinator)
		a.want("SyncGroup", ask[*kmsg.SyncGroupResponse](a, syncGroup(5, "g", ra.MemberID, 1)).ErrorCode, errcode.NotCoordinator)
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.NotCoordinator)
		a.want("LeaveGroup", ask[*kmsg.LeaveGroupResponse](a, leaveGroup("g", ra.MemberID)).ErrorCode, errcode.NotCoordinator)
		a.want("OffsetFetch", ask[*kmsg.OffsetFetchResponse](a, offsetFetch(10, "g")).Groups[0].ErrorCode, errcode.NotCoordinator)
		d.fake.topic("t", 1)
		a.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](a, offsetCommit(9, "g", "t", 0, 1))).ErrorCode, errcode.NotCoordinator)

		// This engine stores no groups, so the members rejoin when the broker regains theirs.
		d.fake.setCoordinator(1)
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.UnknownMemberID)
		forgotten := offsetCommit(9, "g", "t", 0, 1)
		forgotten.MemberID, forgotten.Generation = ra.MemberID, 1
		a.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](a, forgotten)).ErrorCode, errcode.UnknownMemberID)
		a.joinAsLeader("g")
	})
}

// While ownership is in doubt, requests fail but no member expires. The group then
// continues.
func TestGroupsPauseWhileOwnershipIsInDoubt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		d.fake.topic("t", 1)
		a, b := d.dial(), d.dial()
		ra := a.joinAsLeader("g")
		waits := joinGroup(3, "g", "")
		corr := b.send(waits)
		synctest.Wait()
		k := d.dial()
		k.want("ConsumerGroupHeartbeat", k.heartbeat(consumerJoin("k", "m", "t")).ErrorCode, errcode.None)
		d.fake.setInDoubt(true)
		for range 20 { // a's session is 10 s, the join phase 30 s
			<-time.After(4 * time.Second)
			a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.NotCoordinator)
		}
		a.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](a, offsetCommit(9, "g", "t", 0, 1))).ErrorCode, errcode.NotCoordinator)
		find := at(kmsg.NewPtrFindCoordinatorRequest(), 6)
		find.CoordinatorKeys = []string{"g"}
		if got := ask[*kmsg.FindCoordinatorResponse](a, find).Coordinators[0]; got.ErrorCode != errcode.None || got.NodeID != 1 {
			t.Errorf("FindCoordinator: %+v; an error would stop KafkaJS for good", got)
		}
		a.want("ListGroups", ask[*kmsg.ListGroupsResponse](a, at(kmsg.NewPtrListGroupsRequest(), 5)).ErrorCode, errcode.CoordinatorNotAvailable)
		k.want("ConsumerGroupHeartbeat", k.heartbeat(consumerHeartbeat("k", "m", 1)).ErrorCode, errcode.NotCoordinator)
		d.wantGroups(2)
		d.fake.setInDoubt(false)
		<-time.After(9 * time.Second)
		k.want("ConsumerGroupHeartbeat", k.heartbeat(consumerHeartbeat("k", "m", 1)).ErrorCode, errcode.None)
		ra = ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID))
		rb := b.receive(waits, corr).(*kmsg.JoinGroupResponse)
		if ra.Generation != 2 || rb.Generation != 2 || len(ra.Members) != 2 {
			t.Errorf("afterwards: %+v and %+v", ra, rb)
		}
	})
}

// A coordinator that loses its slot between validation and the write returns
// NOT_COORDINATOR.
func TestCommitWithStaleFenceGetsNotCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		stale := &staleEngine{}
		d := open(t, func(c *Config) {
			stale.fake = c.Engine.(*fake)
			c.Engine = stale
		})
		d.fake.topic("t", 1)
		c := d.dial()
		stale.at.Store(new(d.fake.Coordinator("g")))
		ra := c.joinAsLeader("g")
		d.fake.setCoordinator(2)
		commit := offsetCommit(9, "g", "t", 0, 5)
		commit.MemberID, commit.Generation = ra.MemberID, 1
		c.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](c, commit)).ErrorCode, errcode.NotCoordinator)
		del := at(kmsg.NewPtrDeleteGroupsRequest(), 2)
		del.Groups = []string{"h"}
		c.want("DeleteGroups", ask[*kmsg.DeleteGroupsResponse](c, del).Groups[0].ErrorCode, errcode.NotCoordinator)
		if got, err := d.fake.FetchOffsets(context.Background(), "g", nil); err != nil || len(got) != 0 {
			t.Errorf("stored: %+v, %v", got, err)
		}
	})
}

func TestFindCoordinatorWaitsForAHandover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		stale := &staleEngine{}
		stale.at.Store(&queentype.Coordination{})
		d := open(t, func(c *Config) { stale.fake, c.Engine = c.Engine.(*fake), stale })
		c, find := d.dial(), &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}
		c.want("without a successor", ask[*kmsg.FindCoordinatorResponse](c, find).ErrorCode, errcode.CoordinatorNotAvailable)
		time.AfterFunc(handoverWaitMax/2, func() { stale.at.Store(new(d.fake.Coordinator("g"))) })
		c.want("with a successor", ask[*kmsg.FindCoordinatorResponse](c, find).ErrorCode, errcode.None)
	})
}

// staleEngine reports an outdated coordinator.
type staleEngine struct {
	*fake
	at atomic.Pointer[queentype.Coordination]
}

func (s *staleEngine) Coordinator(group string) queentype.Coordination {
	return *cmp.Or(s.at.Load(), new(s.fake.Coordinator(group)))
}

// A slot that is lost and regained has a new epoch, without the old members.
func TestNewSlotEpochUnloadsTheGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		a := d.dial()
		ra := a.joinAsLeader("g")
		d.fake.setCoordinator(2)
		d.fake.setCoordinator(1)
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.UnknownMemberID)
		if r := a.joinAsLeader("g"); r.Generation != 1 || r.MemberID == ra.MemberID {
			t.Errorf("joined %+v", r)
		}
		d.wantGroups(1)
	})
}

func TestShutdownSendsMembersToAnotherCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		a, b := d.dial(), d.dial()
		a.joinAsLeader("g")
		waits := joinGroup(3, "g", "")
		corr := b.send(waits)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		stopped := make(chan error)
		go func() { stopped <- d.Shutdown(ctx) }()
		b.want("JoinGroup", b.receive(waits, corr).(*kmsg.JoinGroupResponse).ErrorCode, errcode.NotCoordinator)
		if err := <-stopped; err != nil {
			t.Errorf("Shutdown: %v", err)
		}
	})
}

// An empty group can be listed, described and deleted for a while, even without committed
// offsets.
func TestEmptyGroupIsRetained(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		d.fake.topic("t", 1)
		c := d.dial()
		state := func() string {
			t.Helper()
			req := at(kmsg.NewPtrDescribeGroupsRequest(), 6)
			req.Groups = []string{"g"}
			g := ask[*kmsg.DescribeGroupsResponse](c, req).Groups[0]
			return fmt.Sprint(g.State, " ", g.ProtocolType, " ", g.ErrorCode)
		}
		listed := func() string {
			t.Helper()
			var all []string
			for _, g := range ask[*kmsg.ListGroupsResponse](c, at(kmsg.NewPtrListGroupsRequest(), 5)).Groups {
				all = append(all, fmt.Sprint(g.Group, " ", g.GroupState, " ", g.ProtocolType, " ", g.GroupType))
			}
			return strings.Join(all, ", ")
		}
		drop := func() int16 {
			t.Helper()
			req := at(kmsg.NewPtrDeleteGroupsRequest(), 2)
			req.Groups = []string{"g"}
			return ask[*kmsg.DeleteGroupsResponse](c, req).Groups[0].ErrorCode
		}
		comeAndGo := func() *kmsg.JoinGroupResponse {
			t.Helper()
			r := c.joinAsLeader("g")
			c.want("LeaveGroup", ask[*kmsg.LeaveGroupResponse](c, leaveGroup("g", r.MemberID)).ErrorCode, errcode.None)
			d.wantEmptyGroups(1)
			return r
		}
		first := comeAndGo()
		if got := state(); got != "Empty consumer 0" {
			t.Errorf("described as %q", got)
		}
		if got := listed(); got != "g Empty consumer classic" {
			t.Errorf("listed as %q", got)
		}
		if again := comeAndGo(); again.Generation <= first.Generation {
			t.Errorf("generation %d after %d", again.Generation, first.Generation)
		}
		c.want("DeleteGroups", drop(), errcode.None)
		c.want("DeleteGroups again", drop(), errcode.GroupIDNotFound)
		if got := state(); got != "Dead  69" {
			t.Errorf("described as %q when deleted", got)
		}
		comeAndGo()
		<-time.After(11 * time.Minute)
		synctest.Wait()
		d.wantEmptyGroups(0)
		c = d.dial() // the first was idle for too long
		if got := listed(); got != "" {
			t.Errorf("listed as %q after a while", got)
		}
	})
}
