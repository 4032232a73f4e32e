package kafkawire

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// leaders returns the brokers of a Metadata response, and those that lead a partition of topic t.
func (c *client) leaders(version int16) (listed, leading []int32) {
	resp := ask[*kmsg.MetadataResponse](c, metadataRequest(version, false, "t"))
	for _, b := range resp.Brokers {
		listed = append(listed, b.NodeID)
	}
	ids := map[int32]bool{resp.ControllerID: true}
	for _, p := range resp.Topics[0].Partitions {
		ids[p.Leader] = true
	}
	return listed, slices.Sorted(maps.Keys(ids))
}

func TestBrokersWithOneAddressAppearAsOneWithAStableID(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 6)
	c := d.dial()
	d.fake.mu.Lock()
	d.fake.cluster.Self = 3
	d.fake.mu.Unlock()
	java := d.dial()
	ask[*kmsg.ApiVersionsResponse](java, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "apache-kafka-java", ClientSoftwareVersion: "1"})
	for _, ids := range [][]int32{{1, 2, 3}, {2, 3}, {3}} {
		var brokers []queentype.Broker
		for _, n := range ids {
			brokers = append(brokers, queentype.Broker{ID: n, Host: "shared.test", Port: 9092})
		}
		d.fake.setBrokers(brokers...)
		d.fake.setCoordinator(slices.Max(ids))
		listed, leading := c.leaders(12)
		named := append(slices.Concat(listed, leading), ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}).NodeID)
		for _, b := range ask[*kmsg.DescribeClusterResponse](c, kmsg.NewPtrDescribeClusterRequest()).Brokers {
			named = append(named, b.NodeID)
		}
		if !slices.Equal(named, []int32{1, 1, 1, 1}) {
			t.Errorf("brokers %v are named %v", ids, named)
		}
		if listed, _ := java.leaders(12); !slices.Equal(listed, ids) {
			t.Errorf("Java sees %v of %v", listed, ids)
		}
	}
	const id = 100_000_000 + 0xa14d384a%900_000_000 // with the CRC-32 of "shared.test:9092"
	d.fake.setBrokers(queentype.Broker{ID: 1, Host: "a", Port: 1}, queentype.Broker{ID: 2, Host: "shared.test", Port: 9092}, queentype.Broker{ID: 3, Host: "shared.test", Port: 9092})
	if listed, _ := c.leaders(12); !slices.Equal(listed, []int32{1, id}) {
		t.Errorf("beside another address, %v are listed", listed)
	}
	// A predecessor at the same place does not make an address shared.
	d.fake.setBrokers(queentype.Broker{ID: 1, Host: "a", Port: 1}, queentype.Broker{ID: 2, Host: "b", Port: 1, PeerAddr: "b"}, queentype.Broker{ID: 3, Host: "b", Port: 1, PeerAddr: "b"})
	if listed, _ := c.leaders(12); !slices.Equal(listed, []int32{1, 2}) {
		t.Errorf("with a restarted broker, %v are listed", listed)
	}
}

func TestLeadersAreFitAndKafkaJSSeesOnlyOne(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 6)
	c := d.dial()
	for _, step := range []struct {
		state   string // of the first broker
		version int16
		want    []int32
	}{{"serving", 12, []int32{1, 2, 3}}, {"degraded", 12, []int32{2, 3}}, {"serving", 6, []int32{1}}, {"degraded", 6, []int32{2}}} {
		d.fake.setBrokers(queentype.Broker{ID: 1, Host: "a", Port: 1, State: step.state}, queentype.Broker{ID: 2, Host: "b", Port: 1}, queentype.Broker{ID: 3, Host: "c", Port: 1})
		if listed, leading := c.leaders(step.version); len(listed) != 3 || !slices.Equal(leading, step.want) {
			t.Errorf("%+v: %v are listed, and %v lead", step, listed, leading)
		}
	}
}

func TestListGroupsFailsWhileAGroupHasNoCoordinator(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	c.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](c, offsetCommit(9, "g", "t", 0, 1))).ErrorCode, errcode.None)
	d.fake.setCoordinator(0)
	c.want("ListGroups", ask[*kmsg.ListGroupsResponse](c, kmsg.NewPtrListGroupsRequest()).ErrorCode, errcode.CoordinatorNotAvailable)
}

type outageEngine struct{ *fake }

func (e outageEngine) Coordinator(group string) queentype.Coordination {
	at := e.fake.Coordinator(group)
	at.Outage = at.InDoubt
	return at
}

func TestHeartbeatsSucceedWhileAllBrokersLackTheDatabase(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.Engine = outageEngine{c.Engine.(*fake)} })
	c := d.dial()
	d.fake.setInDoubt(true)
	c.want("Heartbeat", ask[*kmsg.HeartbeatResponse](c, heartbeatRequest("g", "m", 1)).ErrorCode, errcode.None)
	beat := consumerHeartbeat("k", "m", 7)
	if got := c.heartbeat(beat); got.ErrorCode != errcode.None || got.MemberEpoch != 7 || got.Assignment != nil {
		t.Errorf("ConsumerGroupHeartbeat: %+v", got)
	}
	beat.SubscribedTopicNames = []string{"other"}
	c.want("a new subscription", c.heartbeat(beat).ErrorCode, errcode.NotCoordinator)
	c.want("JoinGroup", ask[*kmsg.JoinGroupResponse](c, joinGroup(9, "g", "")).ErrorCode, errcode.NotCoordinator)
}

// unknownProducers refuses the batches that must start at sequence 0.
type unknownProducers struct{ *fake }

func (unknownProducers) Append(_ context.Context, items []queentype.AppendItem) []*queentype.Pending {
	var err error
	if items[0].StartsAtZero {
		err = queentype.ErrOutOfOrderSequence
	}
	return []*queentype.Pending{queentype.CompletedPending(queentype.Appended{}, err)}
}

func TestOnlyProducersThatCanStartAgainMustStartAtZero(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.Engine = unknownProducers{c.Engine.(*fake)} })
	for _, p := range []struct {
		software      string
		version, want int16
	}{{"apache-kafka-java", 9, errcode.OutOfOrderSequence}, {"apache-kafka-java", 8, errcode.None}, {"librdkafka", 10, errcode.None}} {
		c := d.dial()
		ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: p.software, ClientSoftwareVersion: "1"})
		c.want(p.software, produced(ask[*kmsg.ProduceResponse](c, produceRequest(p.version, -1, "t", batch(nil, record{value: "a"})))).ErrorCode, p.want)
	}
}

func TestAProduceThatKafkaJSLeftEmptyGetsNoSuccess(t *testing.T) {
	t.Parallel()
	open(t).dial().refuses(&kmsg.ProduceRequest{Version: 7, Acks: -1})
}

// lostCoordinator is a stopping broker whose heartbeat has expired.
type lostCoordinator struct{ *fake }

func (lostCoordinator) Coordinator(string) queentype.Coordination {
	return queentype.Coordination{InDoubt: true, Broker: queentype.Broker{ID: -1, Port: -1}}
}

func TestFindCoordinatorNamesARealBrokerWhileInDoubt(t *testing.T) {
	t.Parallel()
	c := open(t, func(c *Config) { c.Engine = lostCoordinator{c.Engine.(*fake)} }).dial()
	got := ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g"})
	if got.ErrorCode != errcode.None || got.NodeID < 0 || got.Port <= 0 {
		t.Errorf("%+v", got)
	}
}
