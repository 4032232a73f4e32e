package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/access"
)

// alterPartitionReassignments handles AlterPartitionReassignments (45) v0–1. Brokers
// hold no data, so there is nothing to move or cancel. Only the number of replicas is
// kept, as the replication factor of the whole topic.
func (c *conn) alterPartitionReassignments(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterPartitionAssignmentsRequest)
	resp := req.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	if err := r.require(access.Alter, access.Cluster()); err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), message(err)
		return resp, nil
	}
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	for _, t := range req.Topics {
		rt := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		rt.Topic = t.Topic
		refusals, err := c.reassign(ctx, t, req.AllowReplicationFactorChange || req.Version == 0)
		err = c.logUnexpected(r, orClientTimeout(ctx, err))
		for i, p := range t.Partitions {
			rp := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			rp.Partition = p.Partition
			if err := cmp.Or(refusals[i], err); err != nil {
				rp.ErrorCode, rp.ErrorMessage = codeOf(err), r.partitionMessage(err)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// reassign gives a topic the replication factor of the first valid assignment. It returns the refusal
// of each partition, and an error for those that have none.
func (c *conn) reassign(ctx context.Context, t kmsg.AlterPartitionAssignmentsRequestTopic, mayChange bool) ([]error, error) {
	refusals := make([]error, len(t.Partitions))
	q, err := c.srv.lookupTopic(ctx, t.Topic)
	if err == nil {
		q, err = c.srv.trusted.AlterConfigs(ctx, t.Topic, nil) // the cache may lack another broker's change
	}
	if err != nil {
		return refusals, err
	}
	live, factor, wanted := placement.Brokers(c.cluster()), topicconfig.ReplicationFactor(&q), 0
	for i, p := range t.Partitions {
		count := cmp.Or(wanted, len(p.Replicas))
		err := placement.CheckPartition(q, p.Partition)
		switch {
		case err != nil:
		case p.Replicas == nil:
			err = errNoReassignment
		case !mayChange && len(p.Replicas) != factor:
			err = fmt.Errorf("%w: it would change from %d to %d, which the request does not allow", errReplicationFactor, factor, len(p.Replicas))
		default:
			err = checkReplicas(p.Partition, p.Replicas, count, factor, live)
		}
		refusals[i] = err
		if err == nil {
			wanted = count
		}
	}
	if wanted != 0 && wanted != factor {
		_, err = c.srv.Topics().Alter(ctx, &q, map[string]*string{topicconfig.ReplicationFactorName: new(strconv.Itoa(wanted))})
	}
	return refusals, err
}
