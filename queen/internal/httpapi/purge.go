package httpapi

import (
	"errors"
	"math"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// purge serves POST /api/v1/resources/queues/{queue}/purge. It raises log start offsets, like
// Kafka's DeleteRecords.
func (s *Server) purge(x *exchange) (response, error) {
	p := admin.Purge{Queue: x.names.queue}
	err := x.readFields(fieldReaders{
		"partition": func(r *reader) (err error) {
			p.Partition, err = r.optionalIdentifier()
			if err == nil && p.Partition == "" {
				err = refuse("invalid_name", "is empty; omit it to purge all partitions")
			}
			return err
		},
		"fromPartition": func(r *reader) error {
			n, err := r.integer(0, math.MaxInt32)
			p.FromPartition = int(n)
			return err
		},
		"before": func(r *reader) error {
			at, err := r.timestamp()
			p.Before = &at
			return err
		},
		"beforeOffset": func(r *reader) error {
			n, err := r.integer(0, math.MaxInt64)
			p.BeforeOffset = &n
			return err
		},
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	purged, err := x.caller.Purge(ctx, p)
	switch {
	case errors.Is(err, queentype.ErrInvalidRequest): // like every error about a field, it starts with the field
		return response{}, badRequest("invalid_request", strings.TrimPrefix(err.Error(), queentype.ErrInvalidRequest.Error()+": "))
	case err != nil:
		return response{}, err
	}
	page := partitionPage(p.Queue, purged.Partitions, purged.Next)
	for i, start := range purged.Offsets {
		part := &page.Partitions[i]
		part.Purged, part.PurgedAtMost = ptr(purged.Purged[i].N), purged.Purged[i].AtMost
		part.LogStartOffset, part.HighWatermark = start, max(part.HighWatermark, start)
	}
	return okJSON(page), nil
}
