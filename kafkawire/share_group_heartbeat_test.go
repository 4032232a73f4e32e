package kafkawire

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// shareHeartbeat checks the error code, and turns req into the member's next heartbeat.
func (c *client) shareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest, want int16) *kmsg.ShareGroupHeartbeatResponse {
	c.t.Helper()
	resp := ask[*kmsg.ShareGroupHeartbeatResponse](c, req)
	c.want("ShareGroupHeartbeat", resp.ErrorCode, want)
	if want == errcode.None {
		req.MemberEpoch, req.SubscribedTopicNames = resp.MemberEpoch, nil
	}
	return resp
}

func TestShareGroupsAreAdvertised(t *testing.T) {
	t.Parallel()
	got := ask[*kmsg.ApiVersionsResponse](open(t).dial(), &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "test", ClientSoftwareVersion: "1"})
	if !slices.ContainsFunc(got.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool { return f.Name == "share.version" }) {
		t.Errorf("features %+v", got.FinalizedFeatures)
	}
	for _, key := range []int16{76, 77, 78, 79, 90, 91, 92} {
		if !slices.ContainsFunc(got.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key }) {
			t.Errorf("key %d is not advertised", key)
		}
	}
}

func TestShareMembersFollowTopicsAndTimeOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, new(fakeTxns).install)
		c, member := d.dial(), shareJoin("g", "m", "t")
		c.shareHeartbeat(member, errcode.None)
		d.fake.topic("t", 2)
		<-time.After(44 * time.Second)
		lost := *member
		for _, req := range []*kmsg.ShareGroupHeartbeatRequest{&lost, member} {
			if a := c.shareHeartbeat(req, errcode.None).Assignment; a == nil || len(a.TopicPartitions[0].Partitions) != 2 {
				t.Fatalf("assigned %+v, want both partitions of the new topic", a)
			}
		}
		d.fake.setInDoubt(true)
		<-time.After(5 * time.Minute)
		d.fake.setInDoubt(false)
		<-time.After(10 * time.Second)
		if a := c.shareHeartbeat(member, errcode.None).Assignment; a != nil {
			t.Errorf("an unchanged assignment was sent again: %+v", a)
		}
		<-time.After(46 * time.Second)
		c.shareHeartbeat(member, errcode.UnknownMemberID)
		d.wantGroups(0)
	})
}

func TestShareGroupsShareTheCoordinatorsNamesAndLimits(t *testing.T) {
	t.Parallel()
	d := open(t, new(fakeTxns).install, func(c *Config) { c.Groups.GroupsMax, c.Groups.MembersMax, c.Groups.BytesMax = 2, 1, 8<<10 })
	c := d.dial()
	c.shareHeartbeat(shareJoin("large", "m", strings.Repeat("t", 8<<10)), errcode.CoordinatorNotAvailable)
	c.shareHeartbeat(shareJoin("g", "m\x00", "t"), errcode.InvalidRequest)
	c.shareHeartbeat(shareJoin("g", "m", "t"), errcode.None)
	c.shareHeartbeat(shareJoin("g", "second", "t"), errcode.GroupMaxSizeReached)
	c.want("JoinGroup", ask[*kmsg.JoinGroupResponse](c, joinGroup(9, "g", "")).ErrorCode, errcode.InconsistentProtocol)
	c.want("ConsumerGroupHeartbeat", c.heartbeat(consumerJoin("g", "m", "t")).ErrorCode, errcode.GroupIDNotFound)
	c.joinAsLeader("classic")
	c.shareHeartbeat(shareJoin("classic", "m", "t"), errcode.GroupIDNotFound)
	c.shareHeartbeat(shareJoin("third", "m", "t"), errcode.CoordinatorNotAvailable)
}

func TestShareGroupsAreServedBehindOneAddress(t *testing.T) {
	t.Parallel()
	front, owner := openSharedAddress(t, func(c *Config) { new(fakeTxns).install(c) })
	owner.fake.topic("t", 1)
	c := front.dial()
	c.shareHeartbeat(shareJoin("g", "m", "t"), errcode.None)
	// The invalid id is handled locally, so the request is split.
	invalid := "\xff"
	described := ask[*kmsg.ShareGroupDescribeResponse](c, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{"g", invalid}}).Groups
	if len(described) != 2 || len(described[0].Members) != 1 {
		t.Errorf("described %+v", described)
	}
	offsets := ask[*kmsg.DescribeShareGroupOffsetsResponse](c, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}, {GroupID: invalid}},
	}).Groups
	if len(offsets) != 2 || offsets[0].ErrorCode != errcode.None {
		t.Errorf("offsets %+v", offsets)
	}
	for _, want := range []int16{errcode.NonEmptyGroup, errcode.NotCoordinator} {
		c.want("alter", ask[*kmsg.AlterShareGroupOffsetsResponse](c, sampleRequest(owner, 91, 0)).ErrorCode, want)
		c.want("delete", ask[*kmsg.DeleteShareGroupOffsetsResponse](c, sampleRequest(owner, 92, 0)).ErrorCode, want)
		front.fake.setBrokers(queentype.Broker{ID: 1}, queentype.Broker{ID: 2, PeerAddr: "unreachable"})
	}
	c.shareHeartbeat(shareJoin("g", "m", "t"), errcode.NotCoordinator)
}
