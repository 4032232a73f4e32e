package suite

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// replicationFactor does what Terraform's provider does: it creates a topic with a replica on each broker,
// up to three, and then lowers and raises the factor by reassignments.
func replicationFactor(ctx context.Context, t *T) {
	brokers, err := t.Admin().ListBrokers(ctx)
	t.Must(err, "list brokers")
	ids := brokers.NodeIDs()[:min(len(brokers), 3)]
	w, rt := t.Control(), NewTopic(t.name("compat"), 2)
	rt.ReplicationFactor = int16(len(ids))
	created := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, rt), t.Max(kmsg.CreateTopics, Newest)).Topics[0]
	t.Cleanup(func() { t.DeleteTopic(rt.Topic) })
	if created.ErrorCode != 0 || created.ReplicationFactor != rt.ReplicationFactor {
		t.Fatalf("create: code %d, factor %d, want %d", created.ErrorCode, created.ReplicationFactor, rt.ReplicationFactor)
	}
	t.Await(rt.Topic, 2)
	w.AwaitReplicas(rt.Topic, len(ids))

	more := append(slices.Clone(ids), 9999)
	t.WantCode("add a partition with another factor", w.widen(t.Max(kmsg.CreatePartitions, Newest), false, rt.Topic, 3, more), kerr.InvalidReplicaAssignment.Code)
	for _, replicas := range [][]int32{ids[:1], ids} {
		t.WantCode("reassign", w.Reassign(rt.Topic, replicas, replicas), 0)
		w.AwaitReplicas(rt.Topic, len(replicas))
	}
	t.WantCode("add a partition", w.widen(t.Max(kmsg.CreatePartitions, Newest), false, rt.Topic, 3, ids), 0)
	t.Await(rt.Topic, 3)
	w.AwaitReplicas(rt.Topic, len(ids))
}

// Reassign assigns replicas to the first partitions of a topic, and returns the first error code.
func (w *Wire) Reassign(topic string, replicas ...[]int32) int16 {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis, req.Topics = 15_000, []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic}}
	for i, r := range replicas {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: r})
	}
	r := Ask[*kmsg.AlterPartitionAssignmentsResponse](w, req, 0)
	for _, rt := range r.Topics {
		for _, p := range rt.Partitions {
			if p.ErrorCode != 0 {
				return p.ErrorCode
			}
		}
	}
	return r.ErrorCode
}

// Replicated reports whether each partition of a topic has a number of replicas, all in sync.
func (w *Wire) Replicated(topic string, factor int) bool {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	ps := Ask[*kmsg.MetadataResponse](w, req, 9).Topics[0].Partitions
	return len(ps) > 0 && !slices.ContainsFunc(ps, func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.ErrorCode != 0 || len(p.Replicas) != factor || len(p.ISR) != factor
	})
}

// AwaitReplicas waits until Replicated is true.
func (w *Wire) AwaitReplicas(topic string, factor int) {
	w.T.Until("the replicas are in sync", func() bool { return w.Replicated(topic, factor) })
}
