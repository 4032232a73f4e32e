package delivery

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// scanBatch groups selections into queries of bounded size and adds the results to the ready
// set.
type scanBatch struct {
	svc        *Service
	pairs      []store.Selection
	sets       []*popSet        // by pair
	queues     []*catalog.Queue // by pair
	partitions int              // partitions in the pending query
	scanned    int              // partitions scanned so far
	partial    bool             // a query hit its row limit
}

// add adds a set's queue, first running the pending query if the queue would not fit.
func (b *scanBatch) add(ctx context.Context, s *popSet, q *catalog.Queue) error {
	n := 1
	if s.key.partition == "" {
		n = q.Describe().Partitions
	}
	if b.partitions > 0 && b.partitions+n > b.svc.readySet.scanPartitionsMax {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.pairs = append(b.pairs, store.Selection{Queue: q.ID, Partition: s.key.partition, Group: s.key.group})
	b.sets, b.queues = append(b.sets, s), append(b.queues, q)
	b.partitions += n
	return nil
}

// flush runs the pending query.
func (b *scanBatch) flush(ctx context.Context) error {
	if len(b.pairs) == 0 {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, b.svc.cfg.CallTimeout)
	defer cancel()
	requested := time.Now()
	found, err := b.svc.db.ReadyIn(call, b.pairs, scanRowsMax)
	if err != nil {
		return dbcall.Wrap("scan for messages", err)
	}
	for _, f := range found {
		q := b.queues[f.Pair]
		p := q.PartitionByID(f.Partition)
		if p == nil { // another broker just created it
			if err := b.svc.catalog.Reload(ctx, q); err != nil {
				continue // deleted meanwhile
			}
			p = q.PartitionByID(f.Partition)
			if p == nil {
				continue
			}
		}
		if f.In > 0 {
			b.svc.readySet.later(b.sets[f.Pair], p, f.In, requested)
		} else {
			b.svc.readySet.add(b.sets[f.Pair], p)
		}
	}
	b.partial = b.partial || len(found) == scanRowsMax
	b.scanned += b.partitions
	b.pairs, b.sets, b.queues, b.partitions = nil, nil, nil, 0
	return nil
}
