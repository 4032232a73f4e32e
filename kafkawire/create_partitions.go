package kafkawire

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/queen"
	"queenmq/queen/access"
)

// createPartitions handles CreatePartitions (37) v0–3. An assignment must name live
// brokers for each new partition, but has no effect.
func (c *conn) createPartitions(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.CreatePartitionsRequest)
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()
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
		err := fmt.Errorf("%w: the request lists topic %q more than once", queen.ErrInvalidRequest, t.Topic)
		if counts[t.Topic] == 1 {
			err = c.addPartitions(ctx, r, t, req.ValidateOnly)
		}
		counts[t.Topic] = 0
		if err != nil {
			rt.ErrorCode, rt.ErrorMessage = codeOf(c.logUnexpected(r, err)), message(err)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

func (c *conn) addPartitions(ctx context.Context, r *request, t kmsg.CreatePartitionsRequestTopic, validateOnly bool) error {
	if err := r.require(access.Alter, access.Topic(t.Topic)); err != nil {
		return err
	}
	if !validTopicName(t.Topic) {
		return fmt.Errorf("%w: %q", queen.ErrUnknownQueue, t.Topic)
	}
	if int(t.Count) > c.srv.cfg.PartitionsMax {
		return fmt.Errorf("%w: %d, the limit is %d", queen.ErrInvalidPartitions, t.Count, c.srv.cfg.PartitionsMax)
	}
	q, err := c.srv.engine.AddPartitions(ctx, t.Topic, int(t.Count), true)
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
	_, err = c.srv.engine.AddPartitions(ctx, t.Topic, int(t.Count), false)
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
