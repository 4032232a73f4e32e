package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// createTopics handles CreateTopics (19) v0–7. The replication factor may exceed the number of
// brokers, because PostgreSQL does the replication. Of a manual assignment, only the numbers of
// partitions and replicas are kept.
func (c *conn) createTopics(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.CreateTopicsRequest)
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()

	counts := make(map[string]int)
	for _, t := range req.Topics {
		counts[t.Topic]++
	}
	caller, names := c.caller(ctx, r), &admin.TopicNames{}
	defaults := sync.OnceValues(func() (map[string]string, error) { return c.srv.engine.TopicDefaults(ctx) })
	for _, t := range req.Topics {
		if counts[t.Topic] == 0 {
			continue // a duplicate, already reported
		}
		rt := kmsg.NewCreateTopicsResponseTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = t.Topic, -1, -1
		rt.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
		var q queentype.Queue
		var err error
		if counts[t.Topic] > 1 {
			err = cmp.Or(caller.Checker().RequireCreate(t.Topic), listedTwice(t.Topic))
		} else {
			topic := admin.NewTopic{NewQueue: queentype.NewQueue{Name: t.Topic, Validate: req.ValidateOnly}, Names: names}
			var factor int
			topic.Partitions, factor, topic.PartitionsErr = c.topicLayout(t)
			if factor > 1 {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: topicconfig.ReplicationFactorName, Value: new(strconv.Itoa(factor))})
			}
			topic.Options, topic.OptionsErr = topicconfig.NewTopic(t.Configs)
			if req.ValidateOnly { // the engine applies the defaults only to a topic that it stores
				inherited, err := defaults()
				topic.Options, topic.OptionsErr = topicconfig.Inherit(topic.Options, inherited), cmp.Or(topic.OptionsErr, err)
			}
			q, err = caller.CreateQueue(ctx, topic)
		}
		counts[t.Topic] = 0
		if err == nil {
			rt.TopicID, rt.NumPartitions, rt.ReplicationFactor = q.TopicID, int32(q.Partitions), int16(topicconfig.ReplicationFactor(&q))
			if caller.Can(admin.DescribeQueueConfigs, t.Topic, "") {
				rt.Configs = createdConfigs(&q)
			} else {
				rt.ConfigErrorCode = errcode.TopicAuth
			}
		} else {
			rt.ErrorCode, rt.ErrorMessage = c.topicError(ctx, r, err)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

func listedTwice(topic string) error {
	return fmt.Errorf("%w: the request lists topic %q more than once", queentype.ErrInvalidRequest, topic)
}

// createdConfigs returns the configs of a new topic for the response.
func createdConfigs(q *queentype.Queue) []kmsg.CreateTopicsResponseTopicConfig {
	entries := topicconfig.Describe(q)
	configs := make([]kmsg.CreateTopicsResponseTopicConfig, len(entries))
	for i, e := range entries {
		configs[i] = kmsg.CreateTopicsResponseTopicConfig{Name: e.Name, Value: e.Value, Source: int8(e.Source)}
	}
	return configs
}

// topicLayout returns the numbers of partitions and replicas requested for a topic. A factor of -1 is the default.
func (c *conn) topicLayout(t kmsg.CreateTopicsRequestTopic) (partitions, factor int, _ error) {
	partitions, factor = int(t.NumPartitions), int(t.ReplicationFactor)
	switch {
	case len(t.ReplicaAssignment) > 0:
		if partitions != -1 || factor != -1 {
			return 0, 0, fmt.Errorf("%w: topic %q has a replica assignment, so its partition count and replication factor must be -1", queentype.ErrInvalidRequest, t.Topic)
		}
		return len(t.ReplicaAssignment), len(t.ReplicaAssignment[0].Replicas), c.checkAssignment(t.ReplicaAssignment)
	case factor == 0 || factor < -1 || factor > topicconfig.ReplicationFactorMax:
		return 0, 0, fmt.Errorf("%w: %d, must be 1 to %d, or -1 for the default", errReplicationFactor, factor, topicconfig.ReplicationFactorMax)
	case partitions == -1:
		partitions = c.srv.cfg.DefaultPartitions
	}
	return partitions, factor, nil
}

func (c *conn) checkAssignment(assignments []kmsg.CreateTopicsRequestTopicReplicaAssignment) error {
	live := placement.Brokers(c.cluster())
	seen := make(map[int32]bool, len(assignments))
	for _, a := range assignments {
		if a.Partition < 0 || int(a.Partition) >= len(assignments) || seen[a.Partition] {
			return fmt.Errorf("%w: partitions must be 0 to %d, each once", errAssignment, len(assignments)-1)
		}
		seen[a.Partition] = true
		if err := checkReplicas(a.Partition, a.Replicas, len(assignments[0].Replicas), 0, live); err != nil {
			return err
		}
	}
	return nil
}
