package suite

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var inspectCases = []Case{
	{"inspect/topic-partitions-in-pages", describesPartitions},
	{"inspect/log-dirs", describesLogDirs},
	{"inspect/move-to-a-log-dir", movesToLogDir},
	{"inspect/producers", describesProducers},
	{"inspect/no-election-is-needed", noElection},
	{"inspect/reassignments", reassignments},
	{"inspect/replication-factor", replicationFactor},
}

func describesPartitions(_ context.Context, t *T) {
	first, second := t.Topic(3), t.Topic(2)
	if second.Name < first.Name {
		first, second = second, first
	}
	n := map[string]int{first.Name: len(t.partitionsOf(first)), second.Name: len(t.partitionsOf(second))}
	w := t.Dial()
	v := t.Max(kmsg.DescribeTopicPartitions, Newest)
	page := func(limit int32, cursor *kmsg.DescribeTopicPartitionsRequestCursor, topics ...string) (*kmsg.DescribeTopicPartitionsResponse, []string) {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit, req.Cursor = limit, cursor
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		r := Ask[*kmsg.DescribeTopicPartitionsResponse](w, req, v)
		var got []string
		for _, rt := range r.Topics {
			if rt.ErrorCode == 0 && (rt.TopicID != first.ID && rt.TopicID != second.ID || rt.AuthorizedOperations == -2147483648) {
				t.Errorf("topic %s: id %x, operations %d", *rt.Topic, rt.TopicID, rt.AuthorizedOperations)
			}
			for _, p := range rt.Partitions {
				t.WantCode("partition", p.ErrorCode, 0)
				if len(p.Replicas) == 0 || !slices.Contains(p.ISR, p.LeaderID) || p.LeaderEpoch < 0 {
					t.Errorf("%s/%d: %+v", *rt.Topic, p.Partition, p)
				}
				got = append(got, fmt.Sprintf("%s/%d", *rt.Topic, p.Partition))
			}
		}
		return r, got
	}
	var want []string
	for _, tp := range []Topic{first, second} {
		for p := range n[tp.Name] {
			want = append(want, fmt.Sprintf("%s/%d", tp.Name, p))
		}
	}
	// Pages list the topics sorted by name, whatever their order in the request.
	var all []string
	var cursor *kmsg.DescribeTopicPartitionsRequestCursor
	for pages := 0; ; pages++ {
		r, got := page(2, cursor, second.Name, first.Name)
		all = append(all, got...)
		if len(got) > 2 || pages > 5 {
			t.Fatalf("page %d of two partitions: %v", pages, got)
		}
		if r.NextCursor == nil {
			break
		}
		cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: r.NextCursor.Topic, Partition: r.NextCursor.Partition}
	}
	if !slices.Equal(all, want) {
		t.Errorf("the pages have %v, want %v", all, want)
	}
	missing := t.name("compat-missing")
	r, _ := page(100, nil, missing)
	if len(r.Topics) != 1 {
		t.Fatalf("an unknown topic is listed %d times", len(r.Topics))
	}
	t.WantCode("an unknown topic", r.Topics[0].ErrorCode, kerr.UnknownTopicOrPartition.Code)
}

// partitionsOf lists a topic's partitions.
func (t *T) partitionsOf(tp Topic) []int32 {
	md, err := t.Admin().Metadata(t.ctx, tp.Name)
	t.Must(err, "metadata")
	var ps []int32
	for p := range md.Topics[tp.Name].Partitions {
		ps = append(ps, p)
	}
	slices.Sort(ps)
	return ps
}

func describesLogDirs(_ context.Context, t *T) {
	tp := t.Topic(2)
	w := t.DialTo(t.leader(tp.Name, 0))
	offered, _ := t.offers(kmsg.DescribeLogDirs)
	size := func(v int16) int64 {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		rt := kmsg.NewDescribeLogDirsRequestTopic()
		rt.Topic, rt.Partitions = tp.Name, []int32{0}
		req.Topics = append(req.Topics, rt)
		r := Ask[*kmsg.DescribeLogDirsResponse](w, req, v)
		t.WantCode("describe log dirs", r.ErrorCode, 0)
		found := int64(-1)
		for _, d := range r.Dirs {
			t.WantCode("dir "+d.Dir, d.ErrorCode, 0)
			if d.Dir == "" {
				t.Errorf("v%d: a dir without a name", v)
			}
			for _, rt := range d.Topics {
				for _, p := range rt.Partitions {
					if rt.Topic != tp.Name || p.Partition != 0 || p.OffsetLag != 0 || p.IsFuture || found >= 0 {
						t.Errorf("v%d: %s/%d: %+v", v, rt.Topic, p.Partition, p)
					}
					found = p.Size
				}
			}
		}
		return found
	}
	last := int64(0)
	for v := max(offered.Min, 1); v <= t.Max(kmsg.DescribeLogDirs, Newest); v++ {
		b := Values("some", "more").Encode()
		t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, b})[0].ErrorCode, 0)
		now := size(v)
		if now != last+int64(len(b)) {
			t.Errorf("v%d: %d bytes, want %d and a batch of %d", v, now, last, len(b))
		}
		last = now
	}
}

// moveReplica sends AlterReplicaLogDirs, and returns the partition's error code. It names each directory in turn.
func (w *Wire) moveReplica(version int16, topic string, partition int32, dirs ...string) int16 {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	for _, dir := range dirs {
		req.Dirs = append(req.Dirs, kmsg.AlterReplicaLogDirsRequestDir{
			Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{partition}}},
		})
	}
	got := Ask[*kmsg.AlterReplicaLogDirsResponse](w, req, version).Topics
	if len(got) != 1 || got[0].Topic != topic || len(got[0].Partitions) != 1 || got[0].Partitions[0].Partition != partition {
		w.T.Fatalf("AlterReplicaLogDirs of %s/%d returned %+v", topic, partition, got)
	}
	return got[0].Partitions[0].ErrorCode
}

func movesToLogDir(_ context.Context, t *T) {
	newest := t.Max(kmsg.AlterReplicaLogDirs, Newest)
	tp, missing, missingDir := t.Topic(1), t.name("compat-missing"), "/"+t.name("compat-missing")
	w := t.DialTo(t.leader(tp.Name, 0))
	t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").Encode()})[0].ErrorCode, 0)
	describe := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: tp.Name, Partitions: []int32{0}}}}
	var own string
	for _, d := range Ask[*kmsg.DescribeLogDirsResponse](w, describe, t.Max(kmsg.DescribeLogDirs, Newest)).Dirs {
		if len(d.Topics) > 0 {
			own = d.Dir
		}
	}
	for v := int16(1); v <= newest; v++ {
		t.WantCode("to its own directory", w.moveReplica(v, tp.Name, 0, own), 0)
		t.WantCode("to an unknown directory", w.moveReplica(v, tp.Name, 0, missingDir), kerr.LogDirNotFound.Code)
		t.WantCode("to two directories", w.moveReplica(v, tp.Name, 0, missingDir, own), 0)
		t.WantCode("an unknown partition", w.moveReplica(v, tp.Name, 1000, own), kerr.UnknownTopicOrPartition.Code)
		t.WantCode("an unknown topic", w.moveReplica(v, missing, 0, own), kerr.UnknownTopicOrPartition.Code)
		t.WantCode("an unknown topic and directory", w.moveReplica(v, missing, 0, missingDir), kerr.LogDirNotFound.Code)
	}
}

func describesProducers(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.DescribeProducers, Newest)
	id, epoch := t.NewProducer(w)
	for seq := range int32(3) {
		t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("a").From(id, epoch, seq).Encode()})[0].ErrorCode, 0)
	}
	t.WantCode("produce without an id", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("a").Encode()})[0].ErrorCode, 0)
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, name := range []string{tp.Name, t.name("compat-missing")} {
		rt := kmsg.NewDescribeProducersRequestTopic()
		rt.Topic, rt.Partitions = name, []int32{0}
		req.Topics = append(req.Topics, rt)
	}
	for _, rt := range Ask[*kmsg.DescribeProducersResponse](w, req, v).Topics {
		p := rt.Partitions[0]
		if rt.Topic != tp.Name {
			t.WantCode("an unknown topic", p.ErrorCode, kerr.UnknownTopicOrPartition.Code)
			continue
		}
		t.WantCode("producers", p.ErrorCode, 0)
		if len(p.ActiveProducers) != 1 {
			t.Fatalf("%d producers, want the idempotent one", len(p.ActiveProducers))
		}
		a := p.ActiveProducers[0]
		if a.ProducerID != id || a.ProducerEpoch != int32(epoch) || a.LastSequence != 2 || a.CurrentTxnStartOffset != -1 || a.LastTimestamp <= 0 {
			t.Errorf("producer %d with epoch %d is described as %+v", id, epoch, a)
		}
	}
}

func noElection(_ context.Context, t *T) {
	tp := t.Topic(2)
	w := t.Control()
	offered, _ := t.offers(kmsg.ElectLeaders)
	for v := offered.Min; v <= t.Max(kmsg.ElectLeaders, Newest); v++ {
		req := kmsg.NewPtrElectLeadersRequest()
		req.TimeoutMillis = 15_000
		rt := kmsg.NewElectLeadersRequestTopic()
		rt.Topic, rt.Partitions = tp.Name, []int32{0, 1, 99}
		req.Topics = append(req.Topics, rt)
		r := Ask[*kmsg.ElectLeadersResponse](w, req, v)
		t.WantCode(fmt.Sprintf("v%d", v), r.ErrorCode, 0)
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 3 {
			t.Fatalf("v%d: three partitions asked: %+v", v, r.Topics)
		}
		for _, p := range r.Topics[0].Partitions {
			want := kerr.ElectionNotNeeded.Code
			if p.Partition == 99 {
				want = kerr.UnknownTopicOrPartition.Code
			}
			t.WantCode(fmt.Sprintf("v%d partition %d", v, p.Partition), p.ErrorCode, want)
		}
	}
}

// reassignments checks that a partition can be reassigned to its current replicas, that this leaves
// nothing to cancel, and that invalid assignments are rejected.
func reassignments(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.Control()
	md, err := t.Admin().Metadata(t.ctx, tp.Name)
	t.Must(err, "metadata")
	now := md.Topics[tp.Name].Partitions[0].Replicas
	offered, _ := t.offers(kmsg.AlterPartitionAssignments)
	assign := func(v int16, topic string, partition int32, replicas []int32) int16 {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.TimeoutMillis, req.AllowReplicationFactorChange = 15_000, true
		rt := kmsg.NewAlterPartitionAssignmentsRequestTopic()
		rt.Topic = topic
		rt.Partitions = []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: replicas}}
		req.Topics = append(req.Topics, rt)
		r := Ask[*kmsg.AlterPartitionAssignmentsResponse](w, req, v)
		t.WantCode("alter", r.ErrorCode, 0)
		return r.Topics[0].Partitions[0].ErrorCode
	}
	for v := offered.Min; v <= t.Max(kmsg.AlterPartitionAssignments, Newest); v++ {
		t.WantCode("reassign to the current replicas", assign(v, tp.Name, 0, now), 0)
		t.WantCode("cancel none", assign(v, tp.Name, 0, nil), kerr.NoReassignmentInProgress.Code)
		t.WantCode("reassign to no replicas", assign(v, tp.Name, 0, []int32{}), kerr.InvalidReplicaAssignment.Code)
		t.WantCode("reassign to a duplicate replica", assign(v, tp.Name, 0, []int32{now[0], now[0]}), kerr.InvalidReplicaAssignment.Code)
		t.WantCode("to an unknown broker", assign(v, tp.Name, 0, []int32{9999}), kerr.InvalidReplicaAssignment.Code)
		t.WantCode("an unknown partition", assign(v, tp.Name, 9, now), kerr.UnknownTopicOrPartition.Code)
		t.WantCode("an unknown topic", assign(v, t.name("compat-missing"), 0, now), kerr.UnknownTopicOrPartition.Code)
	}
	list := kmsg.NewPtrListPartitionReassignmentsRequest()
	list.TimeoutMillis = 15_000
	rt := kmsg.NewListPartitionReassignmentsRequestTopic()
	rt.Topic, rt.Partitions = tp.Name, []int32{0}
	list.Topics = append(list.Topics, rt)
	r := Ask[*kmsg.ListPartitionReassignmentsResponse](w, list, t.Max(kmsg.ListPartitionReassignments, Newest))
	t.WantCode("list", r.ErrorCode, 0)
	if len(r.Topics) != 0 {
		t.Errorf("reassignments are in progress: %+v", r.Topics)
	}
}
