package kafkawire

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/queentype"
)

func TestAlterReplicaLogDirsAcceptsPartitionsThisBrokerLeads(t *testing.T) {
	t.Parallel()
	d := open(t)
	q := d.fake.topic("a", 2)
	d.fake.setBrokers(queentype.Broker{ID: 1, Host: "h", Port: 1}, queentype.Broker{ID: 2, Host: "h", Port: 2})
	want := map[int32]int16{-1: errcode.UnknownTopicOrPartition, 2: errcode.UnknownTopicOrPartition}
	for number, leader := range placement.Leaders(q, d.fake.Cluster().Brokers) {
		want[int32(number)] = map[int32]int16{1: errcode.None, 2: errcode.ReplicaNotAvailable}[leader]
	}
	c := d.dial()
	resp := ask[*kmsg.AlterReplicaLogDirsResponse](c, &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: logDir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "a", Partitions: []int32{-1, 0, 1, 2, 0}}}},
	}})
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != len(want) {
		t.Fatalf("%+v, want each partition once", resp)
	}
	for _, p := range resp.Topics[0].Partitions {
		c.want(fmt.Sprint("partition ", p.Partition), p.ErrorCode, want[p.Partition])
	}
}
