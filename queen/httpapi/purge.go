package httpapi

import (
	"context"
	"fmt"
	"math"
	"time"

	"queenmq/queen"
)

// truncater is the optional part of an Engine that purging needs.
type truncater interface {
	Truncate(ctx context.Context, ts []queen.Truncation) []queen.Truncated
}

type purgeRequest struct {
	partition     string // empty: a page of all partitions
	fromPartition int64
	before        *time.Time
	beforeOffset  *int64
}

func (x *exchange) readPurge() (p purgeRequest, err error) {
	err = x.readFields(fieldReaders{
		"partition": func(r *reader) (err error) {
			if p.partition, err = r.optionalIdentifier(); err == nil && p.partition == "" {
				err = refuse("invalid_name", "is empty; omit it to purge all partitions")
			}
			return err
		},
		"fromPartition": func(r *reader) (err error) {
			p.fromPartition, err = r.integer(0, math.MaxInt32)
			return err
		},
		"before": func(r *reader) error {
			at, err := r.timestamp()
			p.before = &at
			return err
		},
		"beforeOffset": func(r *reader) error {
			n, err := r.integer(0, math.MaxInt64)
			p.beforeOffset = &n
			return err
		},
	})
	switch {
	case err != nil:
	case p.beforeOffset != nil && (p.partition == "" || p.before != nil):
		err = badRequest("invalid_request", "beforeOffset: requires partition, and cannot be combined with before")
	case p.partition != "" && p.fromPartition > 0:
		err = badRequest("invalid_request", "fromPartition: cannot be combined with partition")
	}
	return p, err
}

// purge serves POST /api/v1/resources/queues/{queue}/purge. It raises log start offsets, like
// Kafka's DeleteRecords.
func (s *Server) purge(x *exchange) (answer, error) {
	p, err := x.readPurge()
	if err != nil {
		return answer{}, err
	}
	engine, can := s.engine.(truncater)
	if !can {
		return answer{}, badRequest("not_served", "this server's engine cannot purge queues")
	}
	ctx, cancel := x.context()
	defer cancel()
	queue := x.names.queue
	parts, next, err := s.purgePartitions(ctx, queue, &p)
	if err != nil {
		return answer{}, err
	}
	ends, err := s.purgeEnds(ctx, queue, parts, &p)
	if err != nil {
		return answer{}, err
	}
	truncations := make([]queen.Truncation, len(parts))
	for i := range parts {
		truncations[i] = queen.Truncation{Partition: partitionRef(queue, &parts[i]), Before: ends[i]}
	}
	page := partitionPage(queue, parts, next)
	for i, t := range engine.Truncate(ctx, truncations) {
		if t.Err != nil {
			return answer{}, t.Err
		}
		p := &page.Partitions[i]
		p.Purged = ptr(t.LogStart - p.LogStartOffset)
		p.LogStartOffset, p.HighWatermark = t.LogStart, max(p.HighWatermark, t.LogStart)
	}
	return okJSON(page), nil
}

// purgePartitions returns the partitions that a purge selects.
func (s *Server) purgePartitions(ctx context.Context, queue string, p *purgeRequest) (parts []queen.Partition, next int, err error) {
	if p.partition == "" {
		return s.engine.Partitions(ctx, queue, int(p.fromPartition), offsetsPageMax)
	}
	page, err := s.engine.GroupPositions(ctx, queen.PositionsQuery{Queue: queue, Partition: p.partition, Limit: 1})
	if err != nil {
		return nil, 0, err
	}
	if len(page.Partitions) == 0 {
		return nil, 0, fmt.Errorf("%w: %q of queue %q", queen.ErrUnknownPartition, p.partition, queue)
	}
	parts, _, err = s.engine.Partitions(ctx, queue, page.Partitions[0].Number, 1)
	return parts, 0, err
}

// purgeEnds returns the first offset to keep in each partition.
func (s *Server) purgeEnds(ctx context.Context, queue string, parts []queen.Partition, p *purgeRequest) ([]int64, error) {
	switch {
	case p.before != nil:
		return s.offsetsAt(ctx, queue, parts, *p.before)
	case p.beforeOffset != nil:
		return []int64{*p.beforeOffset}, nil
	}
	ends := make([]int64, len(parts))
	for i := range parts {
		ends[i] = parts[i].LogEnd
	}
	return ends, nil
}
