package kafkawire

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/admin"
)

// createPartitions handles CreatePartitions (37) v0–3. An assignment must name live
// brokers for each new partition, but has no effect.
func (c *conn) createPartitions(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.CreatePartitionsRequest)
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	caller := c.caller(ctx, r)
	counts := make(map[string]int)
	for _, t := range req.Topics {
		counts[t.Topic]++
	}
	for _, t := range req.Topics {
		if counts[t.Topic] == 0 {
			continue // a duplicate, already reported
		}
		rt := kmsg.NewCreatePartitionsResponseTopic()
		rt.Topic = t.Topic
		err := listedTwice(t.Topic)
		if counts[t.Topic] == 1 {
			err = c.addPartitions(ctx, caller, t, req.ValidateOnly)
		}
		counts[t.Topic] = 0
		rt.ErrorCode, rt.ErrorMessage = c.topicError(ctx, r, err)
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

func (c *conn) addPartitions(ctx context.Context, caller admin.Caller, t kmsg.CreatePartitionsRequestTopic, validateOnly bool) error {
	if !validTopicName(t.Topic) {
		return unknownTopic(caller, admin.AddPartitions, t.Topic)
	}
	q, err := caller.AddPartitions(ctx, t.Topic, int(t.Count), true)
	if err != nil {
		return err
	}
	if t.Assignment != nil {
		if err := c.checkReplicas(t.Assignment, int(t.Count)-q.Partitions); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	_, err = caller.AddPartitions(ctx, t.Topic, int(t.Count), false)
	return err
}

// checkReplicas checks the assignment of n new partitions.
func (c *conn) checkReplicas(assignments []kmsg.CreatePartitionsRequestTopicAssignment, n int) error {
	if len(assignments) != n {
		return fmt.Errorf("%w: %d partitions are added, %d are assigned", errAssignment, n, len(assignments))
	}
	live := placement.Brokers(c.cluster())
	for i, a := range assignments {
		if len(a.Replicas) == 0 {
			return fmt.Errorf("%w: new partition %d has no replicas", errAssignment, i)
		}
		if err := placement.CheckBrokers(a.Replicas, live); err != nil {
			return fmt.Errorf("%w: new partition %d: %w", errAssignment, i, err)
		}
	}
	return nil
}
