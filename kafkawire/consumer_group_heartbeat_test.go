package kafkawire

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// consumerHeartbeat returns a heartbeat with no changed fields.
func consumerHeartbeat(group, memberID string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	r := at(kmsg.NewPtrConsumerGroupHeartbeatRequest(), 1)
	r.Group, r.MemberID, r.MemberEpoch = group, memberID, epoch
	return r
}

// consumerJoin is the heartbeat of a member that joins.
func consumerJoin(group, memberID string, topics ...string) *kmsg.ConsumerGroupHeartbeatRequest {
	r := consumerHeartbeat(group, memberID, 0)
	r.RebalanceTimeoutMillis, r.SubscribedTopicNames = 60_000, append([]string{}, topics...)
	r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return r
}

// owning sets the owned partitions of a heartbeat.
func owning(r *kmsg.ConsumerGroupHeartbeatRequest, topic uuid.UUID, numbers ...int32) *kmsg.ConsumerGroupHeartbeatRequest {
	r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	if len(numbers) > 0 {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic, Partitions: numbers})
	}
	return r
}

// formatAssignment formats the assignment of a response, or returns "-" if it has none.
func formatAssignment(r *kmsg.ConsumerGroupHeartbeatResponse) string {
	if r.Assignment == nil {
		return "-"
	}
	var s []string
	for _, t := range r.Assignment.Topics {
		s = append(s, fmt.Sprint(t.Partitions))
	}
	return strings.Join(s, " ")
}

func (c *client) heartbeat(r *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	c.t.Helper()
	return ask[*kmsg.ConsumerGroupHeartbeatResponse](c, r)
}

// wantHeartbeat checks the error code, epoch and assignment of a response.
func (c *client) wantHeartbeat(r *kmsg.ConsumerGroupHeartbeatRequest, code int16, epoch int32, assignment string) *kmsg.ConsumerGroupHeartbeatResponse {
	c.t.Helper()
	a := c.heartbeat(r)
	if a.ErrorCode != code || a.MemberEpoch != epoch || formatAssignment(a) != assignment {
		c.t.Fatalf("code %d (%s), epoch %d, assignment %q, want %d, %d, %q",
			a.ErrorCode, text(a.ErrorMessage), a.MemberEpoch, formatAssignment(a), code, epoch, assignment)
	}
	if (a.ErrorCode == errcode.None) == (a.ErrorMessage != nil) {
		c.t.Fatalf("code %d with message %q", a.ErrorCode, text(a.ErrorMessage))
	}
	return a
}

func TestConsumerGroupOverTheWire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		topic := d.fake.topic("t", 4).TopicID
		c := d.dial()
		a := c.wantHeartbeat(consumerJoin("g", "m1", "t"), errcode.None, 1, "[0 1 2 3]")
		if text(a.MemberID) != "m1" || a.HeartbeatIntervalMillis != 5000 {
			t.Errorf("member %q, interval %d ms", text(a.MemberID), a.HeartbeatIntervalMillis)
		}
		c.wantHeartbeat(consumerJoin("g", "m2", "t"), errcode.None, 2, "")
		c.wantHeartbeat(owning(consumerHeartbeat("g", "m1", 1), topic, 0, 1, 2, 3), errcode.None, 1, "[0 1]")
		c.wantHeartbeat(consumerHeartbeat("g", "m2", 2), errcode.None, 2, "-")
		c.wantHeartbeat(owning(consumerHeartbeat("g", "m1", 1), topic, 0, 1), errcode.None, 2, "-")
		c.wantHeartbeat(consumerHeartbeat("g", "m2", 2), errcode.None, 2, "[2 3]")
		d.wantGroups(1)

		// No heartbeat for the session timeout of 45 s.
		<-time.After(40 * time.Second)
		c.wantHeartbeat(consumerHeartbeat("g", "m1", 2), errcode.None, 2, "-")
		<-time.After(10 * time.Second)
		c.wantHeartbeat(consumerHeartbeat("g", "m1", 2), errcode.None, 3, "[0 1 2 3]")
		c.wantHeartbeat(consumerHeartbeat("g", "m2", 2), errcode.UnknownMemberID, 0, "-")
		c.wantHeartbeat(consumerHeartbeat("g", "m1", consumergroup.EpochLeave), errcode.None, consumergroup.EpochLeave, "-")
		d.wantEmptyGroups(1)
		<-time.After(11 * time.Minute)
		d.wantGroups(0)
		c = d.dial() // the idle connection was closed
		// The group is now unknown, so former members must rejoin.
		c.wantHeartbeat(consumerHeartbeat("g", "m1", 3), errcode.UnknownMemberID, 0, "-")
		c.wantHeartbeat(consumerHeartbeat("g", "m1", consumergroup.EpochLeave), errcode.GroupIDNotFound, 0, "-")
	})
}

// In v0 the coordinator makes the member id.
func TestConsumerMemberIDIsGeneratedInVersion0(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	a := c.wantHeartbeat(at(consumerJoin("g", "", "t"), 0), errcode.None, 1, "[0]")
	b := c.wantHeartbeat(at(consumerJoin("g", "", "t"), 0), errcode.None, 2, "")
	if text(a.MemberID) == text(b.MemberID) || uuid.Validate(text(a.MemberID)) != nil {
		t.Errorf("members %q and %q", text(a.MemberID), text(b.MemberID))
	}
	c.wantHeartbeat(at(consumerHeartbeat("g", text(b.MemberID), 2), 0), errcode.None, 2, "-")
}

func TestConsumerHeartbeatErrors(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	f := func(what string, want int16, change func(*kmsg.ConsumerGroupHeartbeatRequest)) {
		t.Helper()
		r := consumerJoin("g", "m", "t")
		change(r)
		a := c.heartbeat(r)
		c.want(what, a.ErrorCode, want)
		if text(a.ErrorMessage) == "" {
			t.Errorf("%s: no message", what)
		}
	}
	long := strings.Repeat("x", 1025)
	f("no member id", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" })
	f("a long member id", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = long })
	f("no group", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Group = "" })
	f("an empty instance", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = new(string) })
	f("a long instance", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = &long })
	f("an empty rack", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RackID = new(string) })
	f("an epoch below -2", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 })
	f("away without an instance", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = consumergroup.EpochStaticLeave })
	f("no rebalance timeout", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 })
	f("no owned partitions", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Topics = nil })
	f("some owned partitions", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { owning(r, uuid.UUID{1}, 0) })
	f("no subscription", errcode.InvalidRequest, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil })
	f("no such assignor", errcode.UnsupportedAssignor, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = kmsg.StringPtr("sticky") })
	f("no regular expression", errcode.InvalidRegularExpression, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = kmsg.StringPtr("t(") })
	f("a way out of the brackets", errcode.InvalidRegularExpression, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = kmsg.StringPtr("t)(") })
	f("a long regular expression", errcode.InvalidRegularExpression, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.SubscribedTopicRegex = kmsg.StringPtr(strings.Repeat("x", consumergroup.RegexLengthMax+1))
	})
	f("a short regular expression that repeats much", errcode.InvalidRegularExpression, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.SubscribedTopicRegex = kmsg.StringPtr("(" + strings.Repeat("x?", 100) + "){1000}")
	})
	d.wantGroups(0)
	d.fake.setFail(queentype.ErrUnavailable)
	f("no database", errcode.CoordinatorNotAvailable, func(*kmsg.ConsumerGroupHeartbeatRequest) {})
	d.fake.setFail(nil)
	d.fake.setCoordinator(2)
	a := c.heartbeat(consumerJoin("g", "m", "t"))
	c.want("another coordinator", a.ErrorCode, errcode.NotCoordinator)
}

// Members keep their assignments during a database outage. They see new topics and
// partitions within a second plus one heartbeat.
func TestConsumerGroupFollowsTopics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		d.fake.topic("t1", 1)
		c := d.dial()
		join := consumerJoin("g", "m")
		join.SubscribedTopicNames, join.SubscribedTopicRegex = nil, kmsg.StringPtr("t[0-9]")
		c.wantHeartbeat(join, errcode.None, 1, "[0]")
		d.fake.topic("t2", 2)
		d.fake.topic("xt3", 1) // names must match whole
		c.wantHeartbeat(consumerHeartbeat("g", "m", 1), errcode.None, 1, "-")
		<-time.After(time.Second)
		c.wantHeartbeat(consumerHeartbeat("g", "m", 1), errcode.None, 2, "[0] [0 1]")
		if _, err := d.fake.AddPartitions(t.Context(), "t1", 2, false); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		d.fake.setFail(queentype.ErrUnavailable)
		c.wantHeartbeat(consumerHeartbeat("g", "m", 2), errcode.None, 2, "-")
		d.fake.setFail(nil)
		<-time.After(time.Second)
		c.wantHeartbeat(consumerHeartbeat("g", "m", 2), errcode.None, 3, "[0 1] [0 1]")
		if _, err := d.fake.DeleteQueue(t.Context(), queentype.QueueRef{Name: "t2"}); err != nil {
			t.Fatal(err)
		}
		// A joining member sees the current topics, and so do all later heartbeats.
		c.wantHeartbeat(consumerJoin("g", "m2", "t1"), errcode.None, 4, "")
		c.wantHeartbeat(consumerHeartbeat("g", "m", 3), errcode.None, 3, "[0]")
	})
}

func TestCommitsOfConsumerGroups(t *testing.T) {
	t.Parallel()
	d := open(t)
	topic := d.fake.topic("t", 2).TopicID
	c := d.dial()
	c.wantHeartbeat(consumerJoin("g", "m1", "t"), errcode.None, 1, "[0 1]")
	f := func(what string, version int16, memberID string, epoch, partition int32, want int16) {
		t.Helper()
		r := offsetCommit(version, "g", "t", partition, 7)
		r.MemberID, r.Generation, r.Topics[0].TopicID = memberID, epoch, topic
		c.want(what, committed(ask[*kmsg.OffsetCommitResponse](c, r)).ErrorCode, want)
	}
	g := func(what string, memberID *string, epoch int32, want int16) {
		t.Helper()
		r := offsetFetch(9, "g", "t")
		r.Groups[0].MemberID, r.Groups[0].MemberEpoch = memberID, epoch
		code, _ := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](c, r))
		c.want(what, code, want)
	}
	m1, nobody := "m1", "nobody"
	f("a member", 9, m1, 1, 0, errcode.None)
	f("by topic id", 10, m1, 1, 0, errcode.None)
	f("before the protocol", 8, m1, 1, 0, errcode.UnsupportedVersion)
	f("nobody", 9, nobody, 1, 0, errcode.UnknownMemberID)
	f("an admin", 9, "", -1, 0, errcode.UnknownMemberID)
	c.wantHeartbeat(consumerJoin("g", "m2", "t"), errcode.None, 2, "")
	c.wantHeartbeat(owning(consumerHeartbeat("g", m1, 1), topic, 0, 1), errcode.None, 1, "[0]")
	c.wantHeartbeat(owning(consumerHeartbeat("g", m1, 1), topic, 0), errcode.None, 2, "-")
	c.wantHeartbeat(consumerHeartbeat("g", "m2", 2), errcode.None, 2, "[1]")
	f("what it had all the while", 9, m1, 1, 0, errcode.None)
	f("what it had all the while, by id", 10, m1, 1, 0, errcode.None)
	f("what another has", 9, m1, 1, 1, errcode.StaleMemberEpoch)
	f("what another has, by id", 10, m1, 1, 1, errcode.StaleMemberEpoch)
	f("an epoch to come", 9, m1, 3, 0, errcode.StaleMemberEpoch)
	g("an admin asks", nil, -1, errcode.None)
	g("a member asks", &m1, 2, errcode.None)
	g("a member of another epoch asks", &m1, 1, errcode.StaleMemberEpoch)
	g("nobody asks", &nobody, 2, errcode.UnknownMemberID)
	// Members of a group that moved from another coordinator are told to rejoin.
	r := offsetCommit(9, "moved", "t", 0, 7)
	r.MemberID, r.Generation = uuid.NewString(), 5
	c.want("forgotten", committed(ask[*kmsg.OffsetCommitResponse](c, r)).ErrorCode, errcode.UnknownMemberID)
	for client, id := range map[string]string{"Java": "iy1Pp7t4RrWUhI0n-Q_Qdg", "librdkafka": "iy1Pp7t4RrWUhI0n+Q/Qdg"} {
		r.MemberID = id
		c.want("a member id of "+client, committed(ask[*kmsg.OffsetCommitResponse](c, r)).ErrorCode, errcode.UnknownMemberID)
	}
}

// REQUEST_TIMED_OUT in a heartbeat stops a Java consumer for good.
func TestConsumerJoinSurvivesATimeout(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	d.fake.setFail(queentype.ErrTimedOut)
	c.want("join", c.heartbeat(consumerJoin("g", "m", "t")).ErrorCode, errcode.CoordinatorNotAvailable)
	d.fake.setFail(nil)
	c.wantHeartbeat(consumerJoin("g", "m", "t"), errcode.None, 1, "[0]")
}

// Requests of each protocol are sent to a group of the other protocol.
func TestGroupsOfTwoProtocols(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()

	c.joinAsLeader("classic")
	c.wantHeartbeat(consumerJoin("classic", "m", "t"), errcode.GroupIDNotFound, 0, "-")
	c.wantHeartbeat(consumerHeartbeat("classic", "m", 1), errcode.GroupIDNotFound, 0, "-")
	c.wantHeartbeat(consumerHeartbeat("classic", "m", consumergroup.EpochLeave), errcode.GroupIDNotFound, 0, "-")

	c.wantHeartbeat(consumerJoin("new", "m", "t"), errcode.None, 1, "[0]")
	c.want("JoinGroup", ask[*kmsg.JoinGroupResponse](c, joinGroup(9, "new", "")).ErrorCode, errcode.InconsistentProtocol)
	c.want("SyncGroup", ask[*kmsg.SyncGroupResponse](c, syncGroup(5, "new", "m", 1)).ErrorCode, errcode.UnknownMemberID)
	c.want("Heartbeat", ask[*kmsg.HeartbeatResponse](c, heartbeatRequest("new", "m", 1)).ErrorCode, errcode.UnknownMemberID)
	describe := at(kmsg.NewPtrDescribeGroupsRequest(), 6)
	describe.Groups = []string{"new"}
	g := ask[*kmsg.DescribeGroupsResponse](c, describe).Groups[0]
	if g.State != groupStateDead || g.ErrorCode != errcode.GroupIDNotFound {
		t.Errorf("DescribeGroups: %+v", g)
	}
	g = ask[*kmsg.DescribeGroupsResponse](c, at(describe, 5)).Groups[0]
	if g.State != groupStateDead || g.ErrorCode != errcode.None {
		t.Errorf("DescribeGroups v5: %+v", g)
	}
	want := []string{"classic Stable classic consumer", "new Stable consumer consumer"}
	if got := listed(c, 5, nil, nil); !slices.Equal(got, want) {
		t.Errorf("ListGroups: %q, want %q", got, want)
	}
	if got := listed(c, 5, nil, []string{"Consumer"}); !slices.Equal(got, want[1:]) {
		t.Errorf("ListGroups by type: %q, want %q", got, want[1:])
	}
	del := at(kmsg.NewPtrDeleteGroupsRequest(), 2)
	del.Groups = []string{"new"}
	c.want("DeleteGroups", ask[*kmsg.DeleteGroupsResponse](c, del).Groups[0].ErrorCode, errcode.NonEmptyGroup)

	// An operator removes the member; the group is then empty, and can be deleted.
	left := ask[*kmsg.LeaveGroupResponse](c, leaveGroup("new", "nobody", "m"))
	if left.Members[0].ErrorCode != errcode.UnknownMemberID || left.Members[1].ErrorCode != errcode.None {
		t.Errorf("LeaveGroup: %+v", left.Members)
	}
	if got, want := listed(c, 5, []string{"Empty"}, nil), []string{"new Empty consumer consumer"}; !slices.Equal(got, want) {
		t.Errorf("ListGroups: %q, want %q", got, want)
	}
	c.want("DeleteGroups", ask[*kmsg.DeleteGroupsResponse](c, del).Groups[0].ErrorCode, errcode.None)
	c.want("DeleteGroups again", ask[*kmsg.DeleteGroupsResponse](c, del).Groups[0].ErrorCode, errcode.GroupIDNotFound)

	// An empty group adopts the protocol of its next member.
	c.wantHeartbeat(consumerJoin("both", "m", "t"), errcode.None, 1, "[0]")
	c.wantHeartbeat(consumerHeartbeat("both", "m", consumergroup.EpochLeave), errcode.None, consumergroup.EpochLeave, "-")
	r := c.joinAsLeader("both")
	c.wantHeartbeat(consumerJoin("both", "m", "t"), errcode.GroupIDNotFound, 0, "-")
	ask[*kmsg.LeaveGroupResponse](c, leaveGroup("both", r.MemberID))
	c.wantHeartbeat(consumerJoin("both", "m", "t"), errcode.None, 1, "[0]")
}

func TestOffsetDeleteOfConsumerGroups(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	d.fake.topic("u", 1)
	c := d.dial()
	for _, topic := range []string{"t", "u"} {
		c.want("commit", committed(ask[*kmsg.OffsetCommitResponse](c, offsetCommit(8, "g", topic, 0, 1))).ErrorCode, errcode.None)
	}
	c.wantHeartbeat(consumerJoin("g", "m", "t"), errcode.None, 1, "[0]")
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = "g"
	for _, topic := range []string{"t", "u"} {
		req.Topics = append(req.Topics, kmsg.OffsetDeleteRequestTopic{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}})
	}
	r := ask[*kmsg.OffsetDeleteResponse](c, req)
	c.want("OffsetDelete", r.ErrorCode, errcode.None)
	c.want("subscribed to", r.Topics[0].Partitions[0].ErrorCode, errcode.GroupSubscribedToTopic)
	c.want("not subscribed to", r.Topics[1].Partitions[0].ErrorCode, errcode.None)
}

// Only a limited number of empty groups is retained.
func TestEmptyConsumerGroupsAreBounded(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.Groups.GroupsMax = 20 })
	d.fake.topic("t", 1)
	c := d.dial()
	for i := range 40 {
		g := fmt.Sprint("g", i)
		c.wantHeartbeat(consumerJoin(g, "m", "t"), errcode.None, 1, "[0]")
		c.wantHeartbeat(consumerHeartbeat(g, "m", consumergroup.EpochLeave), errcode.None, consumergroup.EpochLeave, "-")
	}
	d.wantEmptyGroups(2)
	for i := range 18 {
		c.wantHeartbeat(consumerJoin(fmt.Sprint("full", i), "m", "t"), errcode.None, 1, "[0]")
	}
	c.wantHeartbeat(consumerJoin("more", "m", "t"), errcode.CoordinatorNotAvailable, 0, "-")
	c.wantHeartbeat(consumerJoin("g0", "m", "t"), errcode.None, 3, "[0]")
}

// At the total byte limit, new members must retry and existing members stay.
func TestConsumerGroupsShareTheByteLimit(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.Groups.BytesMax = 1200 })
	d.fake.topic("t", 1)
	c := d.dial()
	c.wantHeartbeat(consumerJoin("g1", "m", "t"), errcode.None, 1, "[0]")
	c.wantHeartbeat(consumerJoin("g2", "m", "t"), errcode.None, 1, "[0]")
	c.wantHeartbeat(consumerJoin("g3", "m", "t"), errcode.CoordinatorNotAvailable, 0, "-")
	c.wantHeartbeat(consumerHeartbeat("g1", "m", 1), errcode.None, 1, "-")
	c.wantHeartbeat(consumerHeartbeat("g2", "m", consumergroup.EpochLeave), errcode.None, consumergroup.EpochLeave, "-")
	c.wantHeartbeat(consumerJoin("g3", "m", "t"), errcode.None, 1, "[0]")
}
