package kafkawire

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// logDir is the log directory reported for the database. Its free space is unknown.
const logDir = "postgresql"

// describeLogDirs handles DescribeLogDirs (35) v1–5. As in Kafka, a broker reports the
// partitions of which Metadata lists it as a replica. Sizes are
// the retained bytes as a Fetch returns them. A null list means all topics. Unknown
// partitions are omitted.
func (c *conn) describeLogDirs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeLogDirsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	resp.ErrorCode = codeOf(r.require(access.Describe, access.Cluster()))
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = logDir
	err := c.fillLogDir(ctx, req, &dir)
	if err != nil {
		dir.ErrorCode, dir.Topics = codeOf(c.logUnexpected(r, err)), nil
	}
	resp.Dirs = append(resp.Dirs, dir)
	return resp, nil
}

// fillLogDir adds the requested partitions and their sizes to dir.
func (c *conn) fillLogDir(ctx context.Context, req *kmsg.DescribeLogDirsRequest, dir *kmsg.DescribeLogDirsResponseDir) error {
	local, err := c.localPartitions(ctx, req)
	if err != nil || len(local) == 0 {
		return err
	}
	refs := make([]queentype.PartitionRef, len(local))
	for i, l := range local {
		refs[i] = queentype.PartitionRef{Queue: queentype.QueueRef{TopicID: l.queue.TopicID}, Number: l.number}
	}
	sizes, err := c.srv.engine.Sizes(ctx, refs)
	if err != nil {
		return err
	}
	for i, l := range local {
		n := len(dir.Topics)
		if n == 0 || dir.Topics[n-1].Topic != l.queue.Name {
			t := kmsg.NewDescribeLogDirsResponseDirTopic()
			t.Topic = l.queue.Name
			dir.Topics = append(dir.Topics, t)
			n++
		}
		p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		p.Partition, p.Size = l.number, sizes[i].Size // 0 if it was just deleted
		dir.Topics[n-1].Partitions = append(dir.Topics[n-1].Partitions, p)
	}
	return nil
}

// localPartition is a partition of which this broker is a replica.
type localPartition struct {
	queue  queentype.Queue
	number int32
}

// localPartitions returns the requested partitions of which this broker is a replica, grouped by
// topic and without duplicates.
func (c *conn) localPartitions(ctx context.Context, req *kmsg.DescribeLogDirsRequest) (local []localPartition, err error) {
	cl := c.cluster()
	live := placement.Brokers(cl)
	add := func(q queentype.Queue, requested func(number int32) bool) {
		if c.srv.cfg.unusable(&q) != "" {
			return
		}
		replicas := replicasOf(&q, live)
		// Asking for the size of a partition 0 that does not exist yet would create it.
		for n, leader := range placement.Leaders(q, live)[:q.Partitions] {
			if slices.Contains(replicas.Of(leader), cl.Self) && requested(int32(n)) {
				local = append(local, localPartition{q, int32(n)})
			}
		}
	}
	if req.Topics == nil {
		all, err := c.srv.listTopics(ctx)
		if err != nil {
			return nil, err
		}
		for _, a := range all {
			add(a.Queue, func(int32) bool { return true })
		}
		return local, nil
	}
	var names []queentype.QueueRef
	wanted := make(map[string][]int32)
	for _, t := range req.Topics {
		if !validTopicName(t.Topic) {
			continue
		}
		if _, seen := wanted[t.Topic]; !seen {
			names = append(names, queentype.QueueRef{Name: t.Topic})
		}
		wanted[t.Topic] = append(wanted[t.Topic], t.Partitions...)
	}
	found, err := c.srv.engine.Queues(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, a := range found {
		if a.Err != nil {
			continue
		}
		numbers := wanted[names[i].Name]
		slices.Sort(numbers)
		add(a.Queue, func(n int32) bool {
			_, ok := slices.BinarySearch(numbers, n)
			return ok
		})
	}
	return local, nil
}
