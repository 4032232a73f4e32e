package kafkawire

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

func joinGroup(version int16, group, memberID string) *kmsg.JoinGroupRequest {
	r := at(kmsg.NewPtrJoinGroupRequest(), version)
	r.Group, r.MemberID, r.ProtocolType = group, memberID, "consumer"
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 30_000
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = "range", []byte("topics")
	r.Protocols = append(r.Protocols, p)
	return r
}

func syncGroup(version int16, group, memberID string, generation int32, assign ...string) *kmsg.SyncGroupRequest {
	r := at(kmsg.NewPtrSyncGroupRequest(), version)
	r.Group, r.MemberID, r.Generation = group, memberID, generation
	if version >= 5 {
		r.ProtocolType, r.Protocol = kmsg.StringPtr("consumer"), kmsg.StringPtr("range")
	}
	for _, id := range assign {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = id, []byte("for "+id)
		r.GroupAssignment = append(r.GroupAssignment, a)
	}
	return r
}

func heartbeatRequest(group, memberID string, generation int32) *kmsg.HeartbeatRequest {
	r := at(kmsg.NewPtrHeartbeatRequest(), 4)
	r.Group, r.MemberID, r.Generation = group, memberID, generation
	return r
}

func leaveGroup(group string, memberIDs ...string) *kmsg.LeaveGroupRequest {
	r := at(kmsg.NewPtrLeaveGroupRequest(), 5)
	r.Group = group
	for _, id := range memberIDs {
		m := kmsg.NewLeaveGroupRequestMember()
		m.MemberID = id
		r.Members = append(r.Members, m)
	}
	return r
}

// join sends JoinGroup, repeats it if a member id is required, and returns the last
// response.
func (c *client) join(version int16, group string) *kmsg.JoinGroupResponse {
	c.t.Helper()
	r := ask[*kmsg.JoinGroupResponse](c, joinGroup(version, group, ""))
	if version >= 4 {
		c.want("first JoinGroup", r.ErrorCode, errcode.MemberIDRequired)
		r = ask[*kmsg.JoinGroupResponse](c, joinGroup(version, group, r.MemberID))
	}
	c.want("JoinGroup", r.ErrorCode, errcode.None)
	return r
}

// joinAsLeader brings a client into an empty group, which is then stable.
func (c *client) joinAsLeader(group string) *kmsg.JoinGroupResponse {
	c.t.Helper()
	r := c.join(9, group)
	c.want("SyncGroup", ask[*kmsg.SyncGroupResponse](c, syncGroup(5, group, r.MemberID, r.Generation, r.MemberID)).ErrorCode, errcode.None)
	return r
}

func (c *client) want(what string, got, want int16) {
	c.t.Helper()
	if got != want {
		c.t.Fatalf("%s: code %d, want %d", what, got, want)
	}
}

func TestGroupInEveryVersion(t *testing.T) {
	t.Parallel()
	for version := int16(0); version <= 9; version++ {
		t.Run(fmt.Sprintf("JoinGroup v%d", version), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d := open(t)
				c := d.dial()
				r := c.join(version, "g")
				if r.Generation != 1 || r.LeaderID != r.MemberID || !strings.HasPrefix(r.MemberID, "test-") {
					t.Errorf("generation %d, leader %q, member %q", r.Generation, r.LeaderID, r.MemberID)
				}
				if len(r.Members) != 1 || string(r.Members[0].ProtocolMetadata) != "topics" || text(r.Protocol) != "range" {
					t.Errorf("members %v of protocol %q", r.Members, text(r.Protocol))
				}
				if got := text(r.ProtocolType); version >= 7 && got != "consumer" {
					t.Errorf("protocol type %q", got)
				}
				s := ask[*kmsg.SyncGroupResponse](c, syncGroup(min(version, 5), "g", r.MemberID, 1, r.MemberID))
				c.want("SyncGroup", s.ErrorCode, errcode.None)
				if got := string(s.MemberAssignment); got != "for "+r.MemberID {
					t.Errorf("assignment %q", got)
				}
				c.want("Heartbeat", ask[*kmsg.HeartbeatResponse](c, at(heartbeatRequest("g", r.MemberID, 1), min(version, 4))).ErrorCode, errcode.None)
				l := leaveGroup("g", r.MemberID)
				l.MemberID = r.MemberID
				left := ask[*kmsg.LeaveGroupResponse](c, at(l, min(version, 5)))
				c.want("LeaveGroup", left.ErrorCode, errcode.None)
				if version >= 3 && (len(left.Members) != 1 || left.Members[0].ErrorCode != errcode.None) {
					t.Errorf("members that left: %v", left.Members)
				}
				d.wantGroups(0)
			})
		})
	}
}

// Unused member ids expire and do not block other members.
func TestUnusedMemberIDsExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		ghosts := d.dial()
		seen := map[string]bool{}
		for range 1000 {
			r := ask[*kmsg.JoinGroupResponse](ghosts, joinGroup(9, "g", ""))
			if r.ErrorCode != errcode.MemberIDRequired || r.MemberID == "" || seen[r.MemberID] {
				t.Fatalf("code %d with id %q", r.ErrorCode, r.MemberID)
			}
			seen[r.MemberID] = true
		}
		_ = ghosts.conn.Close()

		began := time.Now()
		c := d.dial()
		r := c.join(9, "g")
		if waited := time.Since(began); r.LeaderID != r.MemberID || len(r.Members) != 1 || waited > 30*time.Second {
			t.Errorf("leader %q of %d members after %v", r.LeaderID, len(r.Members), waited)
		}
		ask[*kmsg.LeaveGroupResponse](c, leaveGroup("g", r.MemberID))
		<-time.After(9 * time.Second)
		d.wantGroups(1)
		<-time.After(time.Second)
		synctest.Wait()
		d.wantGroups(0)
	})
}

// A member that waits for a rebalance outlives its session timeout.
func TestMembersThatWaitAreNotExpired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		a, b := d.dial(), d.dial()
		ra := a.joinAsLeader("g")
		first := joinGroup(3, "g", "") // in one step
		first.SessionTimeoutMillis = 6_000
		corr := b.send(first)
		synctest.Wait()
		for range 5 { // 20 s, more than b's session
			a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.RebalanceInProgress)
			<-time.After(4 * time.Second)
		}
		ra = ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID))
		rb := b.receive(first, corr).(*kmsg.JoinGroupResponse)
		if ra.Generation != 2 || rb.Generation != 2 || len(ra.Members) != 2 || len(rb.Members) != 0 || rb.LeaderID != ra.MemberID {
			t.Fatalf("leader: %+v\nfollower: %+v", ra, rb)
		}
		if ra.MemberID == rb.MemberID {
			t.Fatal("two clients of one name are one member")
		}
		wait := syncGroup(3, "g", rb.MemberID, 2)
		corr = b.send(wait)
		synctest.Wait()
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 2)).ErrorCode, errcode.None)
		a.want("SyncGroup", ask[*kmsg.SyncGroupResponse](a, syncGroup(5, "g", ra.MemberID, 2, ra.MemberID)).ErrorCode, errcode.None)
		// A member that the leader omitted gets an empty assignment, not null.
		if s := b.receive(wait, corr).(*kmsg.SyncGroupResponse); s.ErrorCode != errcode.None || s.MemberAssignment == nil || len(s.MemberAssignment) != 0 {
			t.Errorf("follower's SyncGroup: %+v", s)
		}
		a.want("wrong generation", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.IllegalGeneration)
		a.want("unknown member", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", "nobody", 2)).ErrorCode, errcode.UnknownMemberID)
		a.want("unknown group", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("other", ra.MemberID, 2)).ErrorCode, errcode.UnknownMemberID)
		<-time.After(time.Minute) // both are gone now
		synctest.Wait()
		d.wantGroups(0)
	})
}

func TestStaticMemberOverTheWire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		c := d.dial()
		j := joinGroup(9, "g", "")
		j.InstanceID = kmsg.StringPtr("i1")
		first := ask[*kmsg.JoinGroupResponse](c, j)
		c.want("JoinGroup", first.ErrorCode, errcode.None)
		if text(first.Members[0].InstanceID) != "i1" {
			t.Errorf("the leader sees instance %q", text(first.Members[0].InstanceID))
		}
		ask[*kmsg.SyncGroupResponse](c, syncGroup(5, "g", first.MemberID, 1, first.MemberID))
		again := ask[*kmsg.JoinGroupResponse](c, j)
		if again.ErrorCode != errcode.None || again.Generation != 1 || again.MemberID == first.MemberID || !again.SkipAssignment {
			t.Errorf("after a restart: %+v", again)
		}
		old := heartbeatRequest("g", first.MemberID, 1)
		old.InstanceID = j.InstanceID
		c.want("the old id", ask[*kmsg.HeartbeatResponse](c, old).ErrorCode, errcode.FencedInstanceID)
		l := leaveGroup("g", "", "nobody")
		l.Members[0].InstanceID = j.InstanceID
		left := ask[*kmsg.LeaveGroupResponse](c, l)
		if left.ErrorCode != errcode.None || left.Members[0].ErrorCode != errcode.None || left.Members[1].ErrorCode != errcode.UnknownMemberID ||
			text(left.Members[0].InstanceID) != "i1" || left.Members[1].MemberID != "nobody" {
			t.Errorf("left: %+v", left)
		}
		d.wantGroups(0)
	})
}

func TestJoinGroupErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Groups.GroupsMax, c.Groups.BytesMax = 2, 10_000 })
		c := d.dial()
		f := func(what string, want int16, change func(*kmsg.JoinGroupRequest)) {
			t.Helper()
			r := joinGroup(9, "g", "")
			change(r)
			got := ask[*kmsg.JoinGroupResponse](c, r)
			c.want(what, got.ErrorCode, want)
			if got.Generation != -1 || len(got.Members) != 0 || got.Protocol != nil {
				t.Errorf("%s: %+v", what, got)
			}
		}
		f("no name", errcode.InvalidGroupID, func(r *kmsg.JoinGroupRequest) { r.Group = "" })
		f("a long name", errcode.InvalidGroupID, func(r *kmsg.JoinGroupRequest) { r.Group = strings.Repeat("g", 1025) })
		f("invalid UTF-8", errcode.InvalidGroupID, func(r *kmsg.JoinGroupRequest) { r.Group = "a\xffb" })
		f("a short session", errcode.InvalidSessionTimeout, func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 5_999 })
		f("a long session", errcode.InvalidSessionTimeout, func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 30*60_000 + 1 })
		f("no protocol", errcode.InconsistentProtocol, func(r *kmsg.JoinGroupRequest) { r.Protocols = nil })
		f("an unknown member", errcode.UnknownMemberID, func(r *kmsg.JoinGroupRequest) { r.MemberID = "nobody" })
		d.wantGroups(0)
		c.joinAsLeader("a")
		c.joinAsLeader("b")
		f("too many groups", errcode.CoordinatorNotAvailable, func(*kmsg.JoinGroupRequest) {})
		f("too many bytes", errcode.CoordinatorNotAvailable, func(r *kmsg.JoinGroupRequest) {
			r.Group, r.Protocols[0].Metadata = "a", make([]byte, 9_000)
		})
		d.wantGroups(2)
	})
}

func TestRemovedMemberThatClaimsPartitionsIsRefusedOnce(t *testing.T) {
	t.Parallel()
	d := open(t)
	c := d.dial()
	owned := []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{0, 1}}, {Topic: "u", Partitions: []int32{2}}}
	var metadata kmsg.ConsumerMemberMetadata
	join := func(what, group, member string, want int16) string {
		t.Helper()
		req := joinGroup(9, group, member)
		req.Protocols[0].Metadata = metadata.AppendTo(nil)
		got := ask[*kmsg.JoinGroupResponse](c, req)
		c.want(what, got.ErrorCode, want)
		return got.MemberID
	}
	metadata = kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, Generation: 4}
	join("without claims", "a", "", errcode.MemberIDRequired)
	metadata.OwnedPartitions, metadata.Generation = owned, -1
	join("a first join with claims", "b", "", errcode.MemberIDRequired)

	metadata.Generation = 4
	c = d.dial() // as after a coordinator move
	join("with claims from a generation", "c", "", errcode.RebalanceInProgress)
	join("as a member", "c", join("the retry", "c", "", errcode.MemberIDRequired), errcode.None)

	metadata.Version = 1 // has no generation
	join("as a member", "d", join("a first join with claims", "d", "", errcode.MemberIDRequired), errcode.None)
	join("as a removed member", "e", "removed", errcode.UnknownMemberID)
	join("a first join of another group", "f", "", errcode.MemberIDRequired)
	join("as a removed member", "e", "removed", errcode.UnknownMemberID)
	join("after the removal", "e", "", errcode.RebalanceInProgress)
	join("the retry", "e", "", errcode.MemberIDRequired)
}

func TestSyncGroupErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		c := d.dial()
		r := c.joinAsLeader("g")
		f := func(what string, want int16, change func(*kmsg.SyncGroupRequest)) {
			t.Helper()
			s := syncGroup(5, "g", r.MemberID, 1)
			change(s)
			got := ask[*kmsg.SyncGroupResponse](c, s)
			c.want(what, got.ErrorCode, want)
			if got.MemberAssignment == nil {
				t.Errorf("%s: the assignment is null", what)
			}
		}
		f("as it is", errcode.None, func(*kmsg.SyncGroupRequest) {})
		f("another protocol", errcode.InconsistentProtocol, func(s *kmsg.SyncGroupRequest) { s.Protocol = kmsg.StringPtr("sticky") })
		f("another type", errcode.InconsistentProtocol, func(s *kmsg.SyncGroupRequest) { s.ProtocolType = kmsg.StringPtr("connect") })
		f("another generation", errcode.IllegalGeneration, func(s *kmsg.SyncGroupRequest) { s.Generation = 2 })
		f("another member", errcode.UnknownMemberID, func(s *kmsg.SyncGroupRequest) { s.MemberID = "nobody" })
		f("another group", errcode.UnknownMemberID, func(s *kmsg.SyncGroupRequest) { s.Group = "other" })
		f("no group", errcode.InvalidGroupID, func(s *kmsg.SyncGroupRequest) { s.Group = "" })
	})
}

// Assignments count against the byte limit of all groups.
func TestAssignmentsShareTheByteLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Groups.BytesMax = 20_000 })
		c := d.dial()
		sync := func(r *kmsg.JoinGroupResponse, group string, n int) int16 {
			s := syncGroup(5, group, r.MemberID, 1, r.MemberID)
			s.GroupAssignment[0].MemberAssignment = make([]byte, n)
			return ask[*kmsg.SyncGroupResponse](c, s).ErrorCode
		}
		a, b := c.join(9, "a"), c.join(9, "b")
		c.want("as much as there may be", sync(a, "a", 15_000), errcode.None)
		c.want("more", sync(b, "b", 15_000), errcode.CoordinatorNotAvailable)
		c.want("less", sync(b, "b", 1000), errcode.None)
	})
}

// Waiting joins must not hold the memory that the rest of the rebalance needs.
func TestWaitingJoinHoldsNoFrame(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax = 1 << 10 }) // one frame's
		a, b := d.dial(), d.dial()
		ra := a.joinAsLeader("g")
		first := joinGroup(3, "g", "")
		corr := b.send(first)
		synctest.Wait()
		began := time.Now()
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.RebalanceInProgress)
		a.want("JoinGroup", ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID)).ErrorCode, errcode.None)
		b.want("JoinGroup", b.receive(first, corr).(*kmsg.JoinGroupResponse).ErrorCode, errcode.None)
		if waited := time.Since(began); waited != 0 {
			t.Errorf("it took %v", waited)
		}
	})
}

// As in Kafka, a disconnect does not remove a member, which may reconnect.
func TestDisconnectWhileJoining(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		a, b := d.dial(), d.dial()
		ra := a.joinAsLeader("g")
		b.send(joinGroup(3, "g", ""))
		synctest.Wait()
		_ = b.conn.Close()
		synctest.Wait()
		ra = ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID))
		if len(ra.Members) != 2 {
			t.Fatalf("%d members right after the disconnect", len(ra.Members))
		}
		ask[*kmsg.SyncGroupResponse](a, syncGroup(5, "g", ra.MemberID, 2, ra.MemberID))
		for range 3 {
			a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 2)).ErrorCode, errcode.None)
			<-time.After(4 * time.Second)
		}
		// The session of the disconnected member has expired.
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 2)).ErrorCode, errcode.RebalanceInProgress)
		ra = ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID))
		if len(ra.Members) != 1 {
			t.Errorf("%d members after the session", len(ra.Members))
		}
	})
}

// Clients send LeaveGroup and disconnect without waiting for the response.
func TestLeaveBeforeDisconnectTakesEffect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		a := d.dial()
		ra := a.joinAsLeader("g")
		b := d.dial()
		b.send(fetchRequest(11, "none", 0, time.Minute))
		b.send(leaveGroup("g", ra.MemberID))
		synctest.Wait()
		_ = b.conn.Close()
		synctest.Wait()
		d.wantGroups(0)
	})
}

func TestInitialDelayGathersMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Groups.InitialDelay = 3 * time.Second })
		began := time.Now()
		a, b := d.dial(), d.dial()
		ja, jb := joinGroup(3, "g", ""), joinGroup(3, "g", "")
		ca := a.send(ja)
		synctest.Wait()
		cb := b.send(jb)
		ra, rb := a.receive(ja, ca).(*kmsg.JoinGroupResponse), b.receive(jb, cb).(*kmsg.JoinGroupResponse)
		if ra.Generation != 1 || rb.Generation != 1 || len(ra.Members) != 2 {
			t.Errorf("generations %d and %d, %d members", ra.Generation, rb.Generation, len(ra.Members))
		}
		if waited := time.Since(began); waited < 3*time.Second || waited > 6*time.Second {
			t.Errorf("it took %v", waited)
		}
	})
}
