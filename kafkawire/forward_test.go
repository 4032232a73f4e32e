package kafkawire

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// openSharedAddress opens two brokers behind one advertised address; the second one
// coordinates all groups.
func openSharedAddress(t *testing.T, change ...func(*Config)) (front, owner *testServer) {
	t.Helper()
	both := []queentype.Broker{
		{ID: 1, Host: "front.test", Port: 9092, PeerAddr: "one"}, {ID: 2, Host: "front.test", Port: 9092, PeerAddr: "two"},
	}
	owner = open(t, append(change, func(c *Config) {
		c.PeerDial = func(_ context.Context, addr string) (net.Conn, error) {
			t.Errorf("a forwarded request was forwarded again, to %q", addr)
			return nil, net.ErrClosed
		}
	})...)
	owner.fake.setBrokers(both...)
	owner.fake.setSelf(2)
	owner.fake.setCoordinator(2)
	front = open(t, append(change, func(c *Config) {
		c.PeerDial = func(_ context.Context, addr string) (net.Conn, error) {
			if addr != "two" {
				return nil, fmt.Errorf("no broker at %q", addr)
			}
			return owner.pipes.dial(), nil
		}
	})...)
	front.fake.setBrokers(both...)
	front.fake.setCoordinator(2)
	return front, owner
}

// A client that reaches another broker at the shared address gets its coordinator's
// response.
func TestGroupsAreServedBehindOneAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, owner := openSharedAddress(t)
		owner.fake.topic("t", 1)
		a, b := front.dial(), front.dial()
		ra := a.joinAsLeader("g")
		front.wantGroups(0)
		if ra.MemberID == "" {
			t.Fatalf("%+v", ra)
		}
		waits := joinGroup(3, "g", "")
		corr := b.send(waits)
		synctest.Wait()
		a.want("Heartbeat", ask[*kmsg.HeartbeatResponse](a, heartbeatRequest("g", ra.MemberID, 1)).ErrorCode, errcode.RebalanceInProgress)
		<-time.After(5 * time.Second) // longer than the link's poll interval
		ra = ask[*kmsg.JoinGroupResponse](a, joinGroup(9, "g", ra.MemberID))
		rb := b.receive(waits, corr).(*kmsg.JoinGroupResponse)
		if ra.Generation != 2 || rb.Generation != 2 || len(ra.Members) != 2 {
			t.Fatalf("%+v and %+v", ra, rb)
		}
		sync := syncGroup(5, "g", ra.MemberID, 2, ra.MemberID, rb.MemberID)
		if s := ask[*kmsg.SyncGroupResponse](a, sync); string(s.MemberAssignment) != "for "+ra.MemberID {
			t.Errorf("%+v", s)
		}
		commit := offsetCommit(9, "g", "t", 0, 5)
		commit.MemberID, commit.Generation = ra.MemberID, 2
		a.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](a, commit)).ErrorCode, errcode.None)
		for version := int16(1); version <= 10; version++ {
			fetch := offsetFetch(version, "g", "t")
			if version >= 10 {
				fetch.Groups[0].Topics[0].TopicID = owner.fake.queues["t"].TopicID
			}
			if _, p := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](a, fetch)); p.Offset != 5 {
				t.Errorf("OffsetFetch v%d: %+v", version, p)
			}
		}
		describe := at(kmsg.NewPtrDescribeGroupsRequest(), 5)
		describe.Groups = []string{"g", "", "h"}
		got := map[string]string{}
		for _, g := range ask[*kmsg.DescribeGroupsResponse](a, describe).Groups {
			got[g.Group] = fmt.Sprint(g.State, " ", len(g.Members), " ", g.ErrorCode)
		}
		if len(got) != 3 || got["g"] != "CompletingRebalance 2 0" && got["g"] != "Stable 2 0" || got["h"] != "Dead 0 0" || got[""] != "Dead 0 0" {
			t.Errorf("described %q", got)
		}
		list := ask[*kmsg.ListGroupsResponse](a, at(kmsg.NewPtrListGroupsRequest(), 5))
		if len(list.Groups) != 1 || list.Groups[0].Group != "g" {
			t.Errorf("listed %+v", list)
		}
		del := at(kmsg.NewPtrDeleteGroupsRequest(), 2)
		del.Groups = []string{"g"}
		a.want("DeleteGroups", ask[*kmsg.DeleteGroupsResponse](a, del).Groups[0].ErrorCode, errcode.NonEmptyGroup)
		a.want("ConsumerGroupHeartbeat", a.heartbeat(consumerJoin("k", "m", "t")).ErrorCode, errcode.None)
		a.want("LeaveGroup", ask[*kmsg.LeaveGroupResponse](a, leaveGroup("g", ra.MemberID, rb.MemberID)).ErrorCode, errcode.None)
		a.want("DeleteGroups", ask[*kmsg.DeleteGroupsResponse](a, del).Groups[0].ErrorCode, errcode.None)
	})
}

// A forwarded join ends on both brokers when the client disconnects or the group moves.
func TestForwardedJoinIsCanceled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, owner := openSharedAddress(t)
		a, b, c := front.dial(), front.dial(), front.dial()
		a.joinAsLeader("g")
		gone, waits := joinGroup(3, "g", ""), joinGroup(3, "g", "")
		b.send(gone)
		corr := c.send(waits)
		synctest.Wait()
		if n := conns(owner); n != 3 {
			t.Fatalf("%d connections to the coordinator, want one for each client", n)
		}
		_ = b.conn.Close()
		synctest.Wait()
		if n := conns(owner); n != 2 {
			t.Errorf("%d connections to the coordinator after one client went, want 2", n)
		}
		front.fake.setCoordinator(3)
		c.want("JoinGroup", c.receive(waits, corr).(*kmsg.JoinGroupResponse).ErrorCode, errcode.NotCoordinator)
	})
}

// A broker that dies without closing its connections blocks ListGroups only until it leaves
// the cluster.
func TestListGroupsDoesNotWaitForADeadBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, _ := openSharedAddress(t)
		hello := make(chan struct{})
		front.Server.cfg.PeerDial = func(context.Context, string) (net.Conn, error) {
			here, there := net.Pipe()
			t.Cleanup(func() { _ = there.Close() })
			go mute(t, there, hello)
			return here, nil
		}
		c := front.dial()
		list := at(kmsg.NewPtrListGroupsRequest(), 5)
		corr := c.send(list)
		<-hello
		front.fake.setBrokers(queentype.Broker{ID: 1, Host: "front.test", Port: 9092, PeerAddr: "one"})
		c.want("ListGroups", c.receive(list, corr).(*kmsg.ListGroupsResponse).ErrorCode, errcode.CoordinatorNotAvailable)
	})
}

// mute completes the peer handshake, reads one request, signals that, and never responds.
func mute(t *testing.T, nc net.Conn, asked chan<- struct{}) {
	read := func() {
		var size [4]byte
		if _, err := io.ReadFull(nc, size[:]); err != nil {
			return
		}
		_, _ = io.CopyN(io.Discard, nc, int64(binary.BigEndian.Uint32(size[:])))
	}
	read()
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.Version = 3
	body := resp.AppendTo([]byte{0, 0, 0, 1}) // to the link's first request
	if _, err := nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)); err != nil {
		t.Error(err)
	}
	read()
	close(asked)
}

func conns(d *testServer) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.conns)
}

// A request that cannot be forwarded gets NOT_COORDINATOR. No request is forwarded twice.
func TestFailedForwardingReturnsNotCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, owner := openSharedAddress(t)
		c := front.dial()
		refused := func(when string) {
			t.Helper()
			c.want(when+", JoinGroup", ask[*kmsg.JoinGroupResponse](c, joinGroup(9, "g", "")).ErrorCode, errcode.NotCoordinator)
			c.want(when+", SyncGroup", ask[*kmsg.SyncGroupResponse](c, syncGroup(5, "g", "m", 1)).ErrorCode, errcode.NotCoordinator)
			c.want(when+", Heartbeat", ask[*kmsg.HeartbeatResponse](c, heartbeatRequest("g", "m", 1)).ErrorCode, errcode.NotCoordinator)
			c.want(when+", LeaveGroup", ask[*kmsg.LeaveGroupResponse](c, leaveGroup("g", "m")).ErrorCode, errcode.NotCoordinator)
			c.want(when+", OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](c, offsetCommit(9, "g", "t", 0, 1))).ErrorCode, errcode.NotCoordinator)
			c.want(when+", ConsumerGroupHeartbeat", c.heartbeat(consumerJoin("g", "m", "t")).ErrorCode, errcode.NotCoordinator)
			c.want(when+", OffsetFetch", ask[*kmsg.OffsetFetchResponse](c, offsetFetch(9, "g")).Groups[0].ErrorCode, errcode.NotCoordinator)
			describe := at(kmsg.NewPtrDescribeGroupsRequest(), 5)
			describe.Groups = []string{"g"}
			c.want(when+", DescribeGroups", ask[*kmsg.DescribeGroupsResponse](c, describe).Groups[0].ErrorCode, errcode.NotCoordinator)
			del := at(kmsg.NewPtrOffsetDeleteRequest(), 0)
			del.Group = "g"
			c.want(when+", OffsetDelete", ask[*kmsg.OffsetDeleteResponse](c, del).ErrorCode, errcode.NotCoordinator)
		}
		owner.fake.setCoordinator(1) // each broker now takes the other for the coordinator
		refused("while they disagree")
		owner.fake.setCoordinator(2)
		front.fake.setBrokers(queentype.Broker{ID: 1, Host: "one.test", Port: 9092, PeerAddr: "one"}, queentype.Broker{ID: 2, Host: "two.test", Port: 9092, PeerAddr: "two"})
		refused("with addresses of their own")
		front.fake.setBrokers(
			queentype.Broker{ID: 1, Host: "front.test", Port: 9092, PeerAddr: "one"}, queentype.Broker{ID: 2, Host: "front.test", Port: 9092, PeerAddr: "nobody"})
		refused("while the coordinator cannot be reached")
		list := ask[*kmsg.ListGroupsResponse](c, at(kmsg.NewPtrListGroupsRequest(), 5))
		c.want("ListGroups", list.ErrorCode, errcode.CoordinatorNotAvailable)
	})
}

// The coordinator shows the client's address, not that of the broker in between.
func TestForwardedMemberKeepsItsAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		c := d.dial()
		hello := at(kmsg.NewPtrApiVersionsRequest(), 3)
		hello.ClientSoftwareName, hello.ClientSoftwareVersion = coordinator.PeerSoftwareName, "2001:db8::7"
		c.want("ApiVersions", ask[*kmsg.ApiVersionsResponse](c, hello).ErrorCode, errcode.None)
		c.joinAsLeader("g")
		describe := at(kmsg.NewPtrDescribeGroupsRequest(), 5)
		describe.Groups = []string{"g"}
		if got := ask[*kmsg.DescribeGroupsResponse](c, describe).Groups[0].Members[0].ClientHost; got != "/2001:db8::7" {
			t.Errorf("its address is %q", got)
		}
		hello.ClientSoftwareVersion = "no address!"
		c.want("ApiVersions", ask[*kmsg.ApiVersionsResponse](d.dial(), hello).ErrorCode, errcode.InvalidRequest)
	})
}

// The forwarder supports every group request in the API table.
func TestEveryGroupRequestCanBeForwarded(t *testing.T) {
	t.Parallel()
	var none []string
	for _, a := range apiTable(Config{}.withDefaults()) {
		if !a.groups {
			continue
		}
		req := kmsg.RequestForKey(a.key)
		req.SetVersion(a.max)
		switch req := req.(type) {
		case *kmsg.OffsetFetchRequest:
			req.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g"}}
		case *kmsg.DescribeGroupsRequest:
			req.Groups = []string{"g"}
		case *kmsg.DeleteGroupsRequest:
			req.Groups = []string{"g"}
		case *kmsg.ConsumerGroupDescribeRequest:
			req.Groups = []string{"g"}
		case *kmsg.ShareGroupDescribeRequest:
			req.GroupIDs = []string{"g"}
		case *kmsg.DescribeShareGroupOffsetsRequest:
			req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}
		default:
			if coordinator.NotCoordinatorResponse(req) == nil {
				t.Errorf("%s cannot be refused", a.name)
			}
		}
		if len(coordinator.GroupIDs(req)) != 1 {
			none = append(none, a.name)
		}
	}
	if !slices.Equal(none, nil) {
		t.Errorf("%q name no group", none)
	}
}
