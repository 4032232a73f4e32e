package kafkawire

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/queentype"
)

func TestDescribeLogDirsReportsPartitionsThisBrokerLeads(t *testing.T) {
	t.Parallel()
	d := open(t)
	a, b := d.fake.topic("a", 40), d.fake.topic("b", 1)
	d.fake.topic("two words", 1)
	d.fake.setBrokers(queentype.Broker{ID: 1, Host: "h", Port: 1}, queentype.Broker{ID: 2, Host: "h", Port: 2})
	d.fake.queues["a"].logs[7].end = 5
	c := d.dial()
	live := d.fake.Cluster().Brokers
	var want []string
	for _, q := range []queentype.Queue{a, b} {
		for n := range int32(q.Partitions) {
			if placement.Leaders(q, live)[n] == 1 {
				size := 0
				if q.Name == "a" && n == 7 {
					size = 50
				}
				want = append(want, fmt.Sprintf("%s/%d:%d", q.Name, n, size))
			}
		}
	}
	f := func(version int16, topics []kmsg.DescribeLogDirsRequestTopic, want []string) {
		t.Helper()
		req := at(kmsg.NewPtrDescribeLogDirsRequest(), version)
		req.Topics = topics
		resp := ask[*kmsg.DescribeLogDirsResponse](c, req)
		if resp.ErrorCode != 0 || len(resp.Dirs) != 1 || resp.Dirs[0].ErrorCode != 0 || version >= 4 && (resp.Dirs[0].TotalBytes != -1 || resp.Dirs[0].UsableBytes != -1) {
			t.Fatalf("version %d: %+v", version, resp)
		}
		var got []string
		for _, rt := range resp.Dirs[0].Topics {
			for _, p := range rt.Partitions {
				got = append(got, fmt.Sprintf("%s/%d:%d", rt.Topic, p.Partition, p.Size))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("version %d of %v: %v, want %v", version, topics, got, want)
		}
	}
	for version := int16(1); version <= 5; version++ {
		f(version, nil, want)
		f(version, []kmsg.DescribeLogDirsRequestTopic{}, nil)
	}
	all := make([]int32, 50)
	for i := range all {
		all[i] = int32(i)
	}
	f(5, []kmsg.DescribeLogDirsRequestTopic{{Topic: "absent", Partitions: []int32{0}}, {Topic: "a", Partitions: all}, {Topic: "two words", Partitions: all}},
		slices.DeleteFunc(slices.Clone(want), func(s string) bool { return s[0] != 'a' }))
	// Repeated topics and partitions are reported once.
	f(5, []kmsg.DescribeLogDirsRequestTopic{{Topic: "a", Partitions: slices.Concat(all, all)}, {Topic: "b", Partitions: all}, {Topic: "a", Partitions: all}}, want)
}
