package outbox

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// routing holds the destinations of one queue's rows.
type routing struct {
	shares   map[int64]*share // by partition id
	rejected []int64
	reasons  []string
}

// route assigns one queue's rows to partitions, and marks the rows that it rejects as failed.
func (svc *Service) route(ctx context.Context, epoch store.OutboxEpoch, rows []store.OutboxRow) ([]*share, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	rows, err := svc.dropDeleted(ctx, rows)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	r, err := svc.assign(ctx, rows)
	if err == nil && len(r.rejected) > 0 {
		// Another broker may just have raised the limit or added the partition.
		if q := svc.cfg.Catalog.Cached(queentype.QueueRef{Name: rows[0].Queue}); q != nil {
			if err := svc.cfg.Catalog.Reload(ctx, q); err != nil {
				return nil, err
			}
		}
		r, err = svc.assign(ctx, rows)
	}
	if err != nil {
		return nil, err
	}
	if len(r.rejected) > 0 {
		if err := svc.cfg.DB.RejectOutbox(ctx, epoch, r.rejected, r.reasons); err != nil {
			return nil, err
		}
		svc.publisher.Warn(svc.cfg.Log, "a queue rejects messages pushed from SQL; see the view outbox_failed", "queue", rows[0].Queue, "error", r.reasons[0])
	}
	return slices.Collect(maps.Values(r.shares)), nil
}

// dropDeleted leaves out the rows of a missing queue that no longer exist. If they were read just before
// their queue was deleted, routing them would create it again.
func (svc *Service) dropDeleted(ctx context.Context, rows []store.OutboxRow) ([]store.OutboxRow, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	missing, err := svc.publisher.MissingQueues(ctx, rows[0].Queue)
	if len(missing) == 0 {
		return rows, err
	}
	var read []int64
	for i := range rows {
		read = append(read, rows[i].ID)
	}
	ids, err := svc.cfg.DB.RemainingInOutbox(ctx, read)
	return slices.DeleteFunc(slices.Clone(rows), func(r store.OutboxRow) bool { return !slices.Contains(ids, r.ID) }), err
}

// assign routes rows by the cached options of their queue. It creates the queue and its
// partitions as a push does.
func (svc *Service) assign(ctx context.Context, rows []store.OutboxRow) (routing, error) {
	msgs := make([]queentype.Message, len(rows))
	for i := range rows {
		msgs[i] = toMessage(&rows[i])
	}
	r := routing{shares: map[int64]*share{}}
	routes := svc.cfg.Writer.Route(ctx, msgs, writer.RouteStored)
	var previous *catalog.Partition
	for i, row := range rows {
		if row.TooManyHeaders { // from an older release
			routes[i].Err = queentype.ErrTooManyHeaders
		}
		p, err := target(row.ID, &routes[i])
		switch {
		case writer.IsRejection(err):
			r.rejected, r.reasons = append(r.rejected, row.ID), append(r.reasons, err.Error())
			continue
		case err != nil:
			return r, err
		case previous != nil && previous.Queue.ID != p.Queue.ID:
			return r, writer.ErrQueueChanged // later rows would reach the new queue first
		case r.shares[p.ID] == nil:
			r.shares[p.ID] = &share{PartitionShare: writer.PartitionShare{Partition: p}, queue: row.Queue, count: routes[i].Count}
		}
		s := r.shares[p.ID]
		s.rows, s.Routes, previous = append(s.rows, row.ID), append(s.Routes, &routes[i]), p
	}
	return r, nil
}

// target returns the partition of a row's message, if the queue accepts the message.
func target(row int64, r *writer.Route) (*catalog.Partition, error) {
	if r.Err != nil {
		return nil, r.Err
	}
	if m, q := r.Message(), r.Partition.Queue; m.Partition == "" && m.Key == nil && m.ID == nil && r.Count > 0 {
		// With round-robin, a retried row could land behind later rows in another partition.
		r.Partition = q.Partition(int32(xxh3.HashString(strconv.FormatInt(row, 10)) % uint64(r.Count)))
	}
	return r.Partition, nil
}

func toMessage(r *store.OutboxRow) queentype.Message {
	m := queentype.Message{Queue: r.Queue, Partition: r.Partition, ID: r.TransactionID, Key: r.Key, Value: r.Payload}
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		h := queentype.Header{Key: name}
		if value := r.Headers[name]; value != nil {
			h.Value = []byte(*value)
		}
		m.Headers = append(m.Headers, h)
	}
	return m
}
