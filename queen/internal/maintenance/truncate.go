package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ToLogEnd, as Truncation.Before, deletes all messages.
const ToLogEnd = -1

// truncationsPerCommit limits the partitions that one SQL call purges, and so the locks that it holds.
const truncationsPerCommit = 500

// truncation is a Truncation in progress.
type truncation struct {
	queentype.Truncation
	result    *queentype.Truncated
	partition *catalog.Partition
	marks     store.Mark
}

// Truncate raises log start offsets. Lower offsets become unreadable at once, and
// retention deletes their rows later. The ids of deleted messages are still deduplicated.
// Unfinished replays of lower offsets become dead letters again.
func (svc *Retention) Truncate(ctx context.Context, ts []queentype.Truncation) []queentype.Truncated {
	out := make([]queentype.Truncated, len(ts))
	resolver := svc.catalog.Resolver(len(ts), func(i int) queentype.QueueRef { return ts[i].Partition.Queue })
	writable := map[*catalog.Queue]bool{}
	var batch []truncation
	inBatch := map[int64]bool{}
	for i, t := range ts {
		p, err := svc.truncatable(ctx, resolver, t.Partition)
		out[i] = queentype.Truncated{LogStart: -1, Err: err}
		if err != nil {
			continue
		}
		if len(batch) == truncationsPerCommit || inBatch[p.ID] {
			svc.truncateBatch(ctx, batch, writable)
			batch = batch[:0]
			clear(inBatch)
		}
		batch, inBatch[p.ID] = append(batch, truncation{Truncation: t, result: &out[i], partition: p}), true
	}
	svc.truncateBatch(ctx, batch, writable)
	return out
}

// truncatable resolves a partition whose queue allows a purge.
func (svc *Retention) truncatable(ctx context.Context, resolver *catalog.Resolver, ref queentype.PartitionRef) (*catalog.Partition, error) {
	p, err := resolver.Partition(ctx, ref)
	if err == nil {
		err = svc.catalog.RequireWritable(ctx, p.Queue)
	}
	if err != nil {
		return nil, err
	}
	if o := p.Queue.Describe().Options; o.CleanupCompact && !o.CleanupDelete {
		return nil, fmt.Errorf("%w: %q is only compacted; add delete to its cleanup.policy to delete records", model.ErrPolicy, p.Queue.Name())
	}
	return p, nil
}

// truncateBatch purges distinct partitions, and sets their results. It overwrites batch.
func (svc *Retention) truncateBatch(ctx context.Context, batch []truncation, writable map[*catalog.Queue]bool) {
	if len(batch) == 0 {
		return
	}
	ids, _ := truncationColumns(batch)
	marks, err := svc.db.Marks(ctx, ids)
	for i := range batch {
		t := &batch[i]
		t.result.Err = dbcall.Wrap("read log end offset", err)
		if err == nil {
			t.marks = marks[i]
			t.result.Err = svc.prepareTruncation(ctx, t, writable)
		}
	}
	batch = slices.DeleteFunc(batch, func(t truncation) bool { return t.result.Err != nil })
	starts := []int64{-1} // a single partition gains nothing from the shared commit
	if len(batch) > 1 {
		ids, before := truncationColumns(batch)
		starts, err = svc.db.PurgeLogs(ctx, ids, before)
	}
	for i, t := range batch {
		t.result.Err = dbcall.Wrap("purge", err)
		if err == nil {
			t.result.LogStart, t.result.Err = svc.finishTruncation(ctx, t, starts[i])
		}
	}
}

func truncationColumns(batch []truncation) (partitions, before []int64) {
	for _, t := range batch {
		partitions, before = append(partitions, t.partition.ID), append(before, t.Before)
	}
	return partitions, before
}

// prepareTruncation checks t against its watermarks, and replaces ToLogEnd with the offset.
func (svc *Retention) prepareTruncation(ctx context.Context, t *truncation, writable map[*catalog.Queue]bool) error {
	m, q := t.marks, t.partition.Queue
	if !m.Found {
		return svc.catalog.ExplainMissing(ctx, t.partition)
	}
	if t.Before == ToLogEnd {
		t.Before = m.NextOffset
	}
	if t.Before < 0 || t.Before > m.NextOffset {
		return fmt.Errorf("%w: offset %d is outside the log's range, %d to %d", model.ErrOffsetOutOfRange, t.Before, m.LogStart, m.NextOffset)
	}
	// The cache may predate the start of a mirror. A topic that has records cannot become one, so one
	// reload after reading a log end above 0 settles it for the whole queue.
	if m.NextOffset > 0 && !writable[q] {
		if err := svc.catalog.Reload(ctx, q); err != nil {
			return err
		}
		if q.Describe().Mirrored {
			return model.MirroredError(q.Name())
		}
		writable[q] = true
	}
	return nil
}

// finishTruncation records a new log start. If start is -1, it first purges the partition on its own.
func (svc *Retention) finishTruncation(ctx context.Context, t truncation, start int64) (_ int64, err error) {
	p := t.partition
	if start < 0 {
		start, err = svc.db.PurgeLog(ctx, p.ID, t.Before, t.Time)
	}
	if errors.Is(err, store.ErrNotFound) {
		return -1, svc.catalog.ExplainMissing(ctx, p)
	} else if err != nil {
		return -1, dbcall.Wrap("purge", err)
	}
	p.Observe(t.marks.Incarnation, start, t.marks.NextOffset, t.marks.Txn)
	svc.logCache.InvalidateBelow(p.ID, start)
	svc.cfg.OnPurge(p)
	return start, nil
}
