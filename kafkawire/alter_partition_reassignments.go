package kafkawire

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/queen"
	"queenmq/queen/access"
)

// alterPartitionReassignments handles AlterPartitionReassignments (45) v0–1. Brokers
// hold no data, so there is nothing to move or cancel. Only an assignment to the
// partition's current leader is accepted.
func (c *conn) alterPartitionReassignments(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterPartitionAssignmentsRequest)
	resp := req.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	if err := r.require(access.Alter, access.Cluster()); err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), message(err)
		return resp, nil
	}
	live := placement.Brokers(c.cluster())
	leadersOf := make(map[uuid.UUID][]int32) // computed once, however often a topic is listed
	for _, t := range req.Topics {
		rt := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		rt.Topic = t.Topic
		q, err := c.srv.lookupTopic(ctx, t.Topic)
		_ = c.logUnexpected(r, err)
		if err == nil && len(leadersOf[q.TopicID]) != placement.VisiblePartitions(q) {
			leadersOf[q.TopicID] = placement.Leaders(q, live)
		}
		for _, p := range t.Partitions {
			rp := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			rp.Partition = p.Partition
			perr := err
			if perr == nil {
				perr = placement.CheckPartition(q, p.Partition)
			}
			if perr == nil {
				perr = checkReassignment(p.Replicas, leadersOf[q.TopicID][p.Partition], live)
			}
			if perr != nil {
				rp.ErrorCode, rp.ErrorMessage = codeOf(perr), r.partitionMessage(perr)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

func checkReassignment(replicas []int32, leader int32, live []queen.Broker) error {
	if replicas == nil {
		return errNoReassignment
	}
	if err := placement.CheckBrokers(replicas, live); err != nil {
		return fmt.Errorf("%w: %w", errAssignment, err)
	}
	if len(replicas) != 1 || replicas[0] != leader {
		return fmt.Errorf("%w: the only valid assignment is broker %d; leaders are chosen automatically and PostgreSQL does the replication", errAssignment, leader)
	}
	return nil
}
