package httpapi

import (
	"math"
	"time"
)

// offsetsPageMax limits the partitions in one offset lookup, because each partition costs database queries.
const offsetsPageMax = 1000

// offsetsByTime serves GET /api/v1/resources/queues/{queue}/offsets.
func (s *Server) offsetsByTime(x *exchange) (response, error) {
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
		return response{}, err
	case at == nil:
		return response{}, badRequest("invalid_request", "at is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	found, err := x.caller.OffsetsAt(ctx, x.names.queue, from, limit, *at)
	if err != nil {
		return response{}, err
	}
	page := partitionPage(x.names.queue, found.Partitions, found.Next)
	for i := range found.Offsets {
		page.Partitions[i].Offset = &found.Offsets[i]
	}
	return okJSON(page), nil
}
