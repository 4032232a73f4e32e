package groupmetadata

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
)

func want(t *testing.T, records map[int64][]byte, v kmsg.GroupMetadataValue) {
	t.Helper()
	if value := Value(records); !reflect.DeepEqual(value, v.AppendTo(nil)) {
		var got kmsg.GroupMetadataValue
		err := got.ReadFrom(value)
		t.Errorf("got %+v, %v\nwant %+v", got, err, v)
	}
}

func TestClassicGroupIsDescribedOnceItIsStable(t *testing.T) {
	t.Parallel()
	want(t, nil, kmsg.GroupMetadataValue{Version: 1, ProtocolType: "consumer"})
	g, now := classicgroup.New(classicgroup.Limits{MembersMax: 10, BytesMax: 1 << 20}), time.Unix(1000, 0)
	g.Join(now, 1, classicgroup.JoinRequest{
		NewMemberID: "m", InstanceID: "static", ClientID: "c", ClientHost: "h", ProtocolType: "connect",
		Protocols: []classicgroup.Protocol{{Name: "p", Metadata: []byte("wanted")}}, SessionTimeout: time.Second, RebalanceTimeout: 2 * time.Second,
	})
	if got := Value(g.Records()); got != nil {
		t.Errorf("a rebalancing group is described as %q", got)
	}
	g.Sync(now, 2, classicgroup.SyncRequest{MemberID: "m", Generation: 1, Assignments: map[string][]byte{"m": []byte("assigned")}})
	want(t, g.Records(), kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "connect", Generation: 1, Protocol: new("p"), Leader: new("m"), CurrentStateTimestamp: -1,
		Members: []kmsg.GroupMetadataValueMember{{
			MemberID: "m", InstanceID: new("static"), ClientID: "c", ClientHost: "/h", RebalanceTimeoutMillis: 2000, SessionTimeoutMillis: 1000,
			Subscription: []byte("wanted"), Assignment: []byte("assigned"),
		}},
	})
	if got := Value(map[int64][]byte{0: {9, 9}}); got != nil {
		t.Errorf("a damaged group is described as %q", got)
	}
}

func TestConsumerGroupIsDescribedAsAClassicOne(t *testing.T) {
	t.Parallel()
	g := consumergroup.New(consumergroup.Limits{MembersMax: 10, BytesMax: 1 << 20, SessionTimeout: time.Minute})
	g.Heartbeat(time.Unix(1000, 0),
		&consumergroup.HeartbeatRequest{MemberID: "m", ClientID: "c", ClientHost: "h", RebalanceTimeout: time.Second, TopicNames: []string{"t"}, HasOwned: true},
		consumergroup.NewTopicImage(map[string]consumergroup.Topic{"t": {ID: [16]byte{1}, Partitions: 2}}))
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0, 1}}}, UserData: []byte{}}
	want(t, g.Records(), kmsg.GroupMetadataValue{
		Version: 1, ProtocolType: "consumer", Generation: g.Epoch(), Protocol: new("uniform"),
		Members: []kmsg.GroupMetadataValueMember{{
			MemberID: "m", ClientID: "c", ClientHost: "/h", RebalanceTimeoutMillis: 1000, Subscription: subscription.AppendTo(nil), Assignment: assignment.AppendTo(nil),
		}},
	})
}
