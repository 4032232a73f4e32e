package kafkawire

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/queentype"
)

func liveBrokers(ids ...int32) (live []queentype.Broker) {
	for _, id := range ids {
		live = append(live, queentype.Broker{ID: id, Host: "h", Port: id})
	}
	return live
}

// replicasIn returns the replicas of each partition of the topic "t". All must be in sync, with the leader first.
// Each must be a broker of the same response, and be repeated only if all brokers are used.
func replicasIn(c *client, version int16) (all [][]int32) {
	c.t.Helper()
	req := at(kmsg.NewPtrMetadataRequest(), version)
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("t")}}
	resp := ask[*kmsg.MetadataResponse](c, req)
	for _, p := range resp.Topics[0].Partitions {
		used := 0
		for _, b := range resp.Brokers {
			if slices.Contains(p.Replicas, b.NodeID) {
				used++
			}
		}
		distinct := len(slices.Compact(slices.Sorted(slices.Values(p.Replicas))))
		if used != distinct || used != min(len(p.Replicas), len(resp.Brokers)) {
			c.t.Errorf("Metadata v%d: replicas %v on the brokers %+v", version, p.Replicas, resp.Brokers)
		}
		if p.ErrorCode != 0 || p.Replicas[0] != p.Leader || !slices.Equal(p.ISR, p.Replicas) || len(p.OfflineReplicas) > 0 {
			c.t.Errorf("Metadata v%d: %+v", version, p)
		}
		all = append(all, p.Replicas)
	}
	return all
}

func wantFactor(c *client, want int) {
	c.t.Helper()
	all := replicasIn(c, 12)
	for _, replicas := range all {
		if len(replicas) != want {
			c.t.Errorf("replicas %v, want %d", replicas, want)
		}
	}
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "t"}}
	for i, p := range ask[*kmsg.DescribeTopicPartitionsResponse](c, req).Topics[0].Partitions {
		if !slices.Equal(p.Replicas, all[i]) || !slices.Equal(p.ISR, all[i]) {
			c.t.Errorf("DescribeTopicPartitions has %+v, Metadata %v", p, all[i])
		}
	}
}

func createReplicated(c *client, topic kmsg.CreateTopicsRequestTopic, want int) {
	c.t.Helper()
	if rt := ask[*kmsg.CreateTopicsResponse](c, createRequest(topic)).Topics[0]; rt.ErrorCode != 0 || int(rt.ReplicationFactor) != want {
		c.t.Fatalf("code %d, factor %d, want %d", rt.ErrorCode, rt.ReplicationFactor, want)
	}
	wantFactor(c, want)
}

func TestReplicaCountDoesNotDependOnTheLiveBrokers(t *testing.T) {
	t.Parallel()
	d := open(t)
	c := d.dial()
	createReplicated(c, newTopic("t", 6, 3), 3)
	for _, tc := range []struct {
		live   []queentype.Broker
		listed string
	}{
		{liveBrokers(1, 2, 3), "[1 2 3]"},
		{liveBrokers(1, 3), "[1 3]"},
		{liveBrokers(1), "[1]"},
		{liveBrokers(9, 1), "[1 9]"},
		{liveBrokers(1, 4, 5, 6, 7), "[1 4 5 6 7]"},
		{[]queentype.Broker{{ID: 1, Host: "h", Port: 1}, {ID: 7, Host: "h", Port: 1}, {ID: 8, Host: "h", Port: 1}}, "[1]"}, // one address
	} {
		d.fake.setBrokers(tc.live...)
		wantFactor(c, 3)
		for version := range int16(14) {
			replicasIn(c, version)
		}
		if got := slices.Compact(slices.Sorted(slices.Values(slices.Concat(replicasIn(c, 12)...)))); fmt.Sprint(got) != tc.listed {
			t.Errorf("brokers %v: replicas on %v, want %s", tc.live, got, tc.listed)
		}
	}
	d.fake.setBrokers(liveBrokers(1, 4, 5)...)
	for _, replicas := range replicasIn(c, kafkaJSMetadataVersion) {
		if fmt.Sprint(replicas) != "[1 4 5]" {
			t.Errorf("KafkaJS sees %v, want one leader and live followers", replicas)
		}
	}
}

func TestTheFactorIsNoTopicConfigForKafkaClients(t *testing.T) {
	t.Parallel()
	c := open(t).dial()
	createReplicated(c, newTopic("t", 1, 3), 3)
	for _, config := range describe(c, 4, kmsg.ConfigResourceTypeTopic, "t").Configs {
		if config.Source != kmsg.ConfigSourceDefaultConfig {
			t.Errorf("%s is reported as set", config.Name)
		}
	}
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}}
	if code := ask[*kmsg.AlterConfigsResponse](c, replace).Resources[0].ErrorCode; code != 0 {
		t.Fatal(code)
	}
	wantFactor(c, 3)
}

func TestAssignmentsSetAndFollowTheFactor(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.setBrokers(liveBrokers(1, 2, 3)...)
	c := d.dial()
	assigned := func(replicas ...[]int32) kmsg.CreateTopicsRequestTopic {
		topic := newTopic("t", -1, -1)
		for i, r := range replicas {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: r})
		}
		return topic
	}
	for want, topic := range map[int16]kmsg.CreateTopicsRequestTopic{
		38: newTopic("t", 1, topicconfig.ReplicationFactorMax+1), 39: assigned([]int32{1, 2}, []int32{3}),
	} {
		if code := ask[*kmsg.CreateTopicsResponse](c, createRequest(topic)).Topics[0].ErrorCode; code != want {
			t.Errorf("%+v: code %d, want %d", topic, code, want)
		}
	}
	createReplicated(c, assigned([]int32{1, 2, 3}, []int32{3, 1, 2}), 3)
	d.fake.topic("older", 2)
	grow := func(want int16, topic string, replicas ...int32) {
		t.Helper()
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.Topics = append(req.Topics, newPartitions(topic, 3, replicas))
		if code := ask[*kmsg.CreatePartitionsResponse](c, req).Topics[0].ErrorCode; code != want {
			t.Errorf("%s, %v: code %d, want %d", topic, replicas, code, want)
		}
	}
	grow(39, "t", 1, 2)
	grow(0, "t", 2, 3, 1)
	grow(0, "older", 2, 3, 1) // its creator may have asked for 3
	wantFactor(c, 3)
}

func TestReassignmentsChangeOnlyTheFactor(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 2)
	d.fake.setBrokers(liveBrokers(1, 2, 3)...)
	c := d.dial()
	var version int16
	topic, mayChange := "t", true
	f := func(codes string, factor int, replicas ...[]int32) {
		t.Helper()
		req := at(kmsg.NewPtrAlterPartitionAssignmentsRequest(), version)
		req.AllowReplicationFactorChange, req.Topics = mayChange, []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic}}
		for i, r := range replicas {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: r})
		}
		resp := ask[*kmsg.AlterPartitionAssignmentsResponse](c, req)
		var got []int16
		for _, p := range resp.Topics[0].Partitions {
			got = append(got, p.ErrorCode)
			if (p.ErrorMessage == nil) != (p.ErrorCode == 0) {
				t.Errorf("%v: %+v", replicas, p)
			}
		}
		if resp.ErrorCode != 0 || fmt.Sprint(got) != codes {
			t.Errorf("v%d, %v: codes %d and %v, want %s", version, replicas, resp.ErrorCode, got, codes)
		}
		wantFactor(c, factor)
	}
	for version = range 2 {
		f("[0 0]", 1, []int32{3}, []int32{3})
		f("[0 0]", 3, []int32{1, 2, 3}, []int32{3, 2, 1})
		f("[39]", 3, []int32{1, 1})
		f("[39]", 3, []int32{9})
		f("[39]", 3, []int32{})
		f("[85]", 3, nil)
		f("[0 39]", 2, []int32{1, 2}, []int32{1})
		f("[39 0 3]", 1, []int32{9, 1}, []int32{1}, []int32{1})
	}
	version, mayChange = 1, false
	f("[38 0]", 1, []int32{1, 2}, []int32{2})

	mayChange = true
	d.fake.setBrokers(liveBrokers(1)...)
	f("[0]", 3, []int32{1, 2, 3})
	f("[0]", 2, []int32{1, 3}) // 3 may be down
	f("[39]", 2, []int32{1, 3})
	f("[0]", 3, []int32{1, 1, 1})
	f("[0]", 1, replicasIn(c, 12)[0][:1]) // as Terraform's provider lowers the factor
	f("[39]", 1, []int32{1, 1})
	f("[0]", 2, []int32{1, 2})
	tooMany := make([]int32, topicconfig.ReplicationFactorMax+1)
	for i := range tooMany {
		tooMany[i] = int32(i + 1)
	}
	f("[39]", 2, tooMany)
	topic = "absent"
	f("[3]", 2, []int32{1})
	if resp := ask[*kmsg.ListPartitionReassignmentsResponse](c, kmsg.NewPtrListPartitionReassignmentsRequest()); resp.ErrorCode != 0 || len(resp.Topics) != 0 {
		t.Errorf("%+v, want none in progress", resp)
	}
}

func TestEachReplicaHasALogDir(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.setBrokers(liveBrokers(1, 2, 3)...)
	c := d.dial()
	createReplicated(c, newTopic("t", 6, 2), 2)
	var want, described, moved []int32
	for n, replicas := range replicasIn(c, 12) {
		if slices.Contains(replicas, 1) {
			want = append(want, int32(n))
		}
	}
	for _, p := range ask[*kmsg.DescribeLogDirsResponse](c, at(kmsg.NewPtrDescribeLogDirsRequest(), 4)).Dirs[0].Topics[0].Partitions {
		described = append(described, p.Partition)
	}
	move := at(kmsg.NewPtrAlterReplicaLogDirsRequest(), 2)
	move.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: logDir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0, 1, 2, 3, 4, 5}}}}}
	for _, p := range ask[*kmsg.AlterReplicaLogDirsResponse](c, move).Topics[0].Partitions {
		if p.ErrorCode == 0 {
			moved = append(moved, p.Partition)
		}
	}
	if len(want) != 4 || !slices.Equal(described, want) || !slices.Equal(moved, want) {
		t.Errorf("broker 1 is a replica of %v, describes %v and moves %v", want, described, moved)
	}
}
