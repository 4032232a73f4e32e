package httpapi

import (
	"context"
	"reflect"
	"time"
)

// depthTotalAge limits how long the later pages of a queue's depth repeat its total.
const depthTotalAge = 5 * time.Second

// depthTotal is a count of the pending messages in all of a queue's partitions.
type depthTotal struct {
	queue   string
	group   *string
	pending int64
	at      time.Time
}

// totalPending counts for a first page. Later pages use the latest count, so that paging does not count the queue per page.
func (s *Server) totalPending(ctx context.Context, queue string, group *string, laterPage bool) (int64, error) {
	if t := s.depthTotal.Load(); laterPage && t != nil && t.queue == queue && reflect.DeepEqual(t.group, group) && time.Since(t.at) < depthTotalAge {
		return t.pending, nil
	}
	pending, err := s.engine.TotalPending(ctx, queue, group)
	if err == nil {
		s.depthTotal.Store(&depthTotal{queue, group, pending, time.Now()})
	}
	return pending, err
}
