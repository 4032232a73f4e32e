package httpapi

import (
	"context"
	"math"
	"time"

	"queenmq/queen"
)

// offsetsPageMax limits the partitions in one offset lookup or purge, because each partition costs
// database queries.
const offsetsPageMax = 1000

// offsetsByTime serves GET /api/v1/resources/queues/{queue}/offsets.
func (s *Server) offsetsByTime(x *exchange) (answer, error) {
	var at *time.Time
	from, limit := 0, offsetsPageMax
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "at":
			at = new(time.Time)
			*at, err = timeOf(v)
		case "fromPartition":
			from, err = number(v, 0, math.MaxInt32)
		case "limit":
			limit, err = number(v, 1, offsetsPageMax)
		default:
			err = noSuchParam()
		}
		return err
	})
	switch {
	case err != nil:
		return answer{}, err
	case at == nil:
		return answer{}, badRequest("invalid_request", "at is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	parts, next, err := s.engine.Partitions(ctx, x.names.queue, from, limit)
	if err != nil {
		return answer{}, err
	}
	offsets, err := s.offsetsAt(ctx, x.names.queue, parts, *at)
	if err != nil {
		return answer{}, err
	}
	page := partitionPage(x.names.queue, parts, next)
	for i := range offsets {
		page.Partitions[i].Offset = &offsets[i]
	}
	return okJSON(page), nil
}

// offsetsAt returns, for each partition, the first offset whose timestamp is at or after the
// given time, or the end of the log if there is none.
func (s *Server) offsetsAt(ctx context.Context, queue string, parts []queen.Partition, at time.Time) ([]int64, error) {
	queries := make([]queen.OffsetQuery, len(parts))
	for i := range parts {
		// Negative timestamps have special meanings.
		queries[i] = queen.OffsetQuery{Partition: partitionRef(queue, &parts[i]), Timestamp: max(at.UnixMilli(), 0), CurrentEpoch: -1}
	}
	found, err := s.engine.Offsets(ctx, queries)
	if err != nil {
		return nil, err
	}
	offsets := make([]int64, len(parts))
	for i, f := range found {
		if f.Err != nil {
			return nil, f.Err
		}
		if offsets[i] = f.Offset; f.Offset < 0 {
			offsets[i] = parts[i].LogEnd
		}
	}
	return offsets, nil
}

func partitionRef(queue string, p *queen.Partition) queen.PartitionRef {
	return queen.PartitionRef{Queue: queen.QueueRef{Name: queue}, Number: int32(p.Number)}
}
