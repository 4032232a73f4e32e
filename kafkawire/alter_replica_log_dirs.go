package kafkawire

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
)

// alterReplicaLogDirs handles AlterReplicaLogDirs (34) v1–2. There is one log directory, so
// nothing moves.
func (c *conn) alterReplicaLogDirs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterReplicaLogDirsRequest)
	resp := req.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)
	denied := r.require(access.Alter, access.Cluster())
	targets := targetDirs(req)
	for _, topic := range slices.Sorted(maps.Keys(targets)) {
		rt := kmsg.NewAlterReplicaLogDirsResponseTopic()
		rt.Topic = topic
		var replicaCode func(number int32) int16 // looked up on first use
		for _, number := range slices.Sorted(maps.Keys(targets[topic])) {
			rp := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
			rp.Partition = number
			switch {
			case denied != nil:
				rp.ErrorCode = codeOf(denied)
			case targets[topic][number] != logDir:
				rp.ErrorCode = errcode.LogDirNotFound
			default:
				if replicaCode == nil {
					replicaCode = c.lookupReplicas(ctx, r, topic)
				}
				rp.ErrorCode = replicaCode(number)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// targetDirs returns the requested directory by topic and partition. As in Kafka, the last entry
// for a partition counts.
func targetDirs(req *kmsg.AlterReplicaLogDirsRequest) map[string]map[int32]string {
	targets := map[string]map[int32]string{}
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			for _, number := range t.Partitions {
				if targets[t.Topic] == nil {
					targets[t.Topic] = map[int32]string{}
				}
				targets[t.Topic][number] = dir.Dir
			}
		}
	}
	return targets
}

// lookupReplicas returns a function that gives the error code for a partition of the topic. The
// code is zero if this broker is a replica of the partition.
func (c *conn) lookupReplicas(ctx context.Context, r *request, topic string) func(number int32) int16 {
	q, err := c.srv.lookupTopic(ctx, topic)
	if err != nil {
		code := codeOf(c.logUnexpected(r, err))
		return func(int32) int16 { return code }
	}
	cl := c.cluster()
	live := placement.Brokers(cl)
	leaders, replicas := placement.Leaders(q, live), replicasOf(&q, live)
	return func(number int32) int16 {
		if err := placement.CheckPartition(q, number); err != nil {
			return codeOf(err)
		}
		if !slices.Contains(replicas.Of(leaders[number]), cl.Self) {
			return errcode.ReplicaNotAvailable
		}
		return errcode.None
	}
}
