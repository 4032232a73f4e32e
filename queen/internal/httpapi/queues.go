package httpapi

import (
	"context"
	"errors"
	"math"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// listQueues serves GET /api/v1/resources/queues?search=&limit=&offset=, in name order.
func (s *Server) listQueues(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	all, err := x.caller.AllQueues(ctx)
	if err != nil {
		return response{}, err
	}
	timerOnly, err := x.caller.TimerOnlyQueues(ctx, all)
	if err != nil {
		return response{}, err
	}
	queues := pageOf(&page, all, func(q *queentype.Queue) string { return q.Name })
	timerOnly = pageOf(&listPage{filter: page.filter, limit: timerQueuesMax}, timerOnly, itself)
	return okJSON(api.QueueList{Queues: convert(queues, apiQueue), Total: page.total, TimerOnly: timerOnly}), nil
}

// getQueue serves GET /api/v1/resources/queues/{queue}.
func (s *Server) getQueue(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	q, err := x.caller.Queue(ctx, x.names.queue)
	if err != nil {
		return response{}, err
	}
	described := apiQueue(&q)
	described.KeyDependent = s.engine.KeyDependents(ctx, q.ID).Any() || catalog.EnforcesHash(&q)
	return okJSON(described), nil
}

// inbound serves GET /api/v1/resources/queues/{queue}/inbound.
func (s *Server) inbound(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	counts, err := x.caller.Inbound(ctx, x.names.queue)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.Inbound(counts)), nil
}

// deleteQueue serves DELETE /api/v1/resources/queues/{queue}. It deletes the queue with its
// messages, timers and outbox rows. The name can be reused immediately.
func (s *Server) deleteQueue(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	q, err := x.caller.DeleteQueue(ctx, x.names.queue)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.QueueDeleted{Success: true, Deleted: true, Queue: q.Name, TopicID: q.TopicID.String()}), nil
}

// listPartitions serves GET /api/v1/resources/queues/{queue}/partitions?fromPartition=&limit=.
// Partitions are ordered by number, and "next" is the first number of the next page.
func (s *Server) listPartitions(x *exchange) (response, error) {
	var from, limit int
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "fromPartition":
			from, err = number(v, 0, math.MaxInt32)
		case "limit":
			limit, err = number(v, 1, listMax)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	parts, next, err := s.engine.Partitions(ctx, x.names.queue, from, limit)
	if err != nil {
		return response{}, err
	}
	return okJSON(partitionPage(x.names.queue, parts, next)), nil
}

// partitionPage converts a page of partitions. next is 0 on the last page.
func partitionPage(queue string, parts []queentype.Partition, next int) api.PartitionPage {
	return api.PartitionPage{Queue: queue, Partitions: convert(parts, apiPartition), Next: orNull(next)}
}

func apiQueue(q *queentype.Queue) api.Queue {
	o := &q.Options
	return api.Queue{
		Name: q.Name, TopicID: q.TopicID.String(), Partitions: q.Partitions - q.FreeNumbers, FixedPartitions: q.Fixed,
		CreatedAt: api.Time{Time: q.CreatedAt}, Namespace: orNull(o.Namespace), Task: orNull(o.Task),
		DedupWindowSeconds: o.DedupWindowSeconds, WindowFrom: string(o.WindowFrom), Options: encodeOptions(o), Mirrored: q.Mirrored,
	}
}

func apiPartition(p *queentype.Partition) api.Partition {
	return api.Partition{ID: p.ID, Number: p.Number, Name: p.Name, LogStartOffset: p.LogStart, HighWatermark: p.LogEnd}
}

// allPartitions serves GET /api/v1/resources/partitions?queue=&limit=&offset=. It lists the
// partitions of one queue or of all queues, ordered by queue and number.
func (s *Server) allPartitions(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "queue")
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	of, err := s.queuesNamed(ctx, x.caller, page.filter)
	if err != nil {
		return response{}, err
	}
	listed := []api.Partition{}
	for i := range of {
		name := of[i].Name
		from, count := page.span(of[i].Partitions - of[i].FreeNumbers)
		if count == 0 {
			continue
		}
		var parts []queentype.Partition
		from, err := x.caller.PartitionNumber(ctx, of[i], from)
		if err == nil {
			parts, _, err = s.engine.Partitions(ctx, name, from, count)
		}
		if page.filter == "" && errors.Is(err, queentype.ErrUnknownQueue) {
			continue // deleted since it was listed
		}
		if err != nil {
			return response{}, err
		}
		for _, p := range convert(parts, apiPartition) {
			p.Queue = name
			listed = append(listed, p)
		}
	}
	return okJSON(api.PartitionList{Partitions: listed, Total: page.total}), nil
}

// queuesNamed returns the named queue, or all visible queues in name order if name is empty.
func (s *Server) queuesNamed(ctx context.Context, caller admin.Caller, name string) ([]queentype.Queue, error) {
	if name == "" {
		return caller.AllQueues(ctx)
	}
	q, err := caller.Queue(ctx, name)
	return []queentype.Queue{q}, err
}

// depth serves GET /api/v1/resources/queues/{queue}/depth?group=&fromPartition=&limit=. It returns
// the group's lag per partition. Without a group, it returns the lag of each partition's slowest
// group. The totals cover only this page, and "next" is the first partition number of the next
// page. Conflation is not supported, so effectivePending always equals pending.
func (s *Server) depth(x *exchange) (response, error) {
	var group *string
	var from, limit int
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "group":
			v = groupOf(v)
			group = &v
		case "fromPartition":
			from, err = number(v, 0, math.MaxInt32)
		case "limit":
			limit, err = number(v, 1, queentype.LagPageMax)
		default:
			err = depthHints.refuse("unknown_parameter", name)
		}
		return err
	})
	if err != nil {
		return response{}, err
	}
	err = x.caller.Require(admin.DescribeQueue, x.names.queue, "")
	if err == nil && group != nil {
		err = x.caller.Require(admin.DescribeLag, x.names.queue, *group)
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	got, next, err := s.engine.Depth(ctx, x.names.queue, group, from, limit)
	if err != nil {
		return response{}, err
	}
	depth := api.Depth{Queue: x.names.queue, Partitions: make([]api.PartitionDepth, len(got)), Next: orNull(next)}
	if group != nil {
		depth.Group = ptr(groupName(*group))
	}
	for i, p := range got {
		depth.Partitions[i] = api.PartitionDepth{Partition: p.Partition, Pending: p.Pending}
		depth.Pending += p.Pending
		if p.Pending > 0 {
			depth.PartitionsPending++
		}
	}
	depth.EffectivePending, depth.TotalPending = depth.Pending, depth.Pending
	if from > 0 || next > 0 {
		total, err := s.totalPending(ctx, x.names.queue, group, from > 0)
		if err != nil {
			return response{}, err
		}
		depth.TotalPending = max(total, depth.Pending)
	}
	return okJSON(depth), nil
}
