package kafkawire

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// createPartitions handles CreatePartitions (37) v0–3. An assignment is checked, but has no effect.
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
		if err := c.checkAddedPartitions(&q, t); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	_, err = caller.AddPartitions(ctx, t.Topic, int(t.Count), false)
	return err
}

// checkAddedPartitions checks the assignment of a queue's new partitions.
func (c *conn) checkAddedPartitions(q *queentype.Queue, t kmsg.CreatePartitionsRequestTopic) error {
	if n := int(t.Count) - q.Partitions; len(t.Assignment) != n {
		return fmt.Errorf("%w: %d partitions are added, %d are assigned", errAssignment, n, len(t.Assignment))
	}
	live, factor := placement.Brokers(c.cluster()), topicconfig.ReplicationFactor(q)
	for i, a := range t.Assignment {
		count := factor
		if factor == 1 { // releases up to 0.6.0 did not store the factor that the client asked for
			count = len(a.Replicas)
		}
		if err := checkReplicas(int32(q.Partitions+i), a.Replicas, count, factor, live); err != nil {
			return err
		}
	}
	return nil
}
