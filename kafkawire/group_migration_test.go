package kafkawire

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/store/storetest"
)

// subscribingJoin is the JoinGroup of instance "i" in group "g", a consumer of topic "t".
func subscribingJoin(memberID string, owned ...int32) *kmsg.JoinGroupRequest {
	r := staticJoin("g", memberID, "i")
	metadata := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"t"}}
	if len(owned) > 0 {
		metadata.OwnedPartitions = []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: owned}}
	}
	r.Protocols[0].Metadata = metadata.AppendTo(nil)
	return r
}

// wantSynced completes a join and checks the assignment. A leader assigns that to itself.
func (c *client) wantSynced(joined *kmsg.JoinGroupResponse, want ...int32) {
	c.t.Helper()
	c.want("JoinGroup", joined.ErrorCode, errcode.None)
	encoded := (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: want}}, UserData: []byte{}}).AppendTo(nil)
	r := syncGroup(5, "g", joined.MemberID, joined.Generation)
	if joined.LeaderID == joined.MemberID {
		r.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: encoded}}
	}
	if got := ask[*kmsg.SyncGroupResponse](c, r); !slices.Equal(got.MemberAssignment, encoded) {
		c.t.Fatalf("SyncGroup: code %d, assignment %v, want partitions %v", got.ErrorCode, got.MemberAssignment, want)
	}
}

func TestMixedGroupsSurviveATakeover(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.createTopic("t", 4)
	join := func(id string, owned ...int32) *kmsg.JoinGroupResponse {
		return ask[*kmsg.JoinGroupResponse](b.client, subscribingJoin(id, owned...))
	}
	first := join("")
	id := first.MemberID
	b.wantSynced(first, 0, 1, 2, 3)
	b.wantHeartbeat(consumerJoin("g", "m", "t"), errcode.None, 3, "")

	b.takeOver() // just after the upgrade
	b.want("Heartbeat", b.classicHeartbeat("g", id, 1), errcode.RebalanceInProgress)
	revoking := join(id, 0, 1, 2, 3)

	b.takeOver() // during the revocation
	b.wantSynced(revoking, 0, 1)
	b.want("OffsetCommit", b.commitAs("g", id, 1), errcode.None)
	b.wantHeartbeat(consumerHeartbeat("g", "m", 3), errcode.None, 3, "")
	b.wantSynced(join(id, 0, 1), 0, 1)
	b.wantHeartbeat(consumerHeartbeat("g", "m", 3), errcode.None, 3, "[2 3]")

	b.takeOver() // while stable
	b.want("Heartbeat", b.classicHeartbeat("g", id, 3), errcode.None)
	b.wantHeartbeat(consumerHeartbeat("g", "m", 3), errcode.None, 3, "[2 3]")
	restarted, stale := join(""), offsetCommit(8, "g", "t", 0, 0)
	b.wantSynced(restarted, 0, 1)
	stale.MemberID, stale.InstanceID, stale.Generation = id, new("i"), 3
	b.want("the replaced member's commit", committed(ask[*kmsg.OffsetCommitResponse](b.client, stale)).ErrorCode, errcode.FencedInstanceID)
	b.wantHeartbeat(consumerHeartbeat("g", "m", -1), errcode.None, -1, "-")

	b.takeOver() // just after the downgrade
	b.want("Heartbeat", b.classicHeartbeat("g", restarted.MemberID, 3), errcode.RebalanceInProgress)
	if got := join(restarted.MemberID, 0, 1); got.Generation != 4 || got.LeaderID != restarted.MemberID {
		t.Errorf("after the downgrade: %+v", got)
	}
}

func TestMembersThatStartTogetherGetOneAssignment(t *testing.T) {
	t.Parallel()
	for _, order := range [][2]string{{"dynamic", "static"}, {"static", "classic"}, {"classic", "dynamic"}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := open(t, func(c *Config) { c.Groups.InitialDelay = time.Minute })
				d.fake.topic("t", 4)
				static := consumerJoin("g", "b", "t")
				static.InstanceID = new("s")
				requests := map[string]kmsg.Request{"dynamic": consumerJoin("g", "a", "t"), "static": static, "classic": subscribingJoin("")}
				clients, start := []*client{d.dial(), d.dial()}, time.Now()
				for i, c := range clients {
					c.send(requests[order[i]])
					<-time.After(5 * time.Millisecond)
				}
				for i, c := range clients {
					switch got := c.receive(requests[order[i]], c.corr).(type) {
					case *kmsg.JoinGroupResponse:
						c.wantSynced(got, 1, 3)
					case *kmsg.ConsumerGroupHeartbeatResponse:
						if want := map[bool]string{true: "[1 3]", false: "[0 2]"}[i == 1 && order[i] == "static"]; formatAssignment(got) != want {
							t.Errorf("%s: code %d, assignment %q, want %q", order[i], got.ErrorCode, formatAssignment(got), want)
						}
					}
				}
				d.dial().heartbeat(consumerJoin("g", "late", "t")) // does not wait
				if took := time.Since(start); took > heartbeatDelayMax {
					t.Errorf("the members waited %v", took)
				}
			})
		})
	}
}

// A client that is closed during its join may leave on another connection.
func TestLeaveDuringTheInitialDelayIsFinal(t *testing.T) {
	t.Parallel()
	for epoch, instance := range map[int32]*string{-1: nil, -2: new("i")} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t, func(c *Config) { c.Groups.InitialDelay = time.Second })
			d.fake.topic("t", 2)
			join, leave, next := consumerJoin("g", "a", "t"), consumerHeartbeat("g", "a", epoch), consumerJoin("g", "b", "t")
			join.InstanceID, leave.InstanceID, next.InstanceID = instance, instance, instance
			waiting, c := d.dial(), d.dial()
			corr := waiting.send(join)
			synctest.Wait()
			c.wantHeartbeat(leave, errcode.None, epoch, "-")
			waiting.receive(join, corr)
			if got := c.heartbeat(next); got.ErrorCode != errcode.None || formatAssignment(got) != "[0 1]" {
				t.Errorf("after a leave with epoch %d, the next member got %q, code %d", epoch, formatAssignment(got), got.ErrorCode)
			}
		})
	}
}
