package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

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
	var batch []truncation
	inBatch := map[int64]bool{}
	for i, t := range ts {
		p, err := resolver.Partition(ctx, t.Partition)
		out[i] = queentype.Truncated{LogStart: -1, Err: err}
		if err != nil {
			continue
		}
		if len(batch) == truncationsPerCommit || inBatch[p.ID] {
			svc.truncateBatch(ctx, batch)
			batch = batch[:0]
			clear(inBatch)
		}
		batch, inBatch[p.ID] = append(batch, truncation{Truncation: t, result: &out[i], partition: p}), true
	}
	svc.truncateBatch(ctx, batch)
	return out
}

// requireTruncatable checks that a queue's stored options allow a purge. Another broker may just have changed them.
// Call it after reading the log ends: a topic that has records cannot become a mirror later.
func (svc *Retention) requireTruncatable(ctx context.Context, q *catalog.Queue) error {
	if err := svc.catalog.Reload(ctx, q); err != nil {
		return err
	}
	switch d := q.Describe(); {
	case d.Mirrored:
		return queentype.MirroredError(d.Name)
	case d.Options.CleanupCompact && !d.Options.CleanupDelete:
		return fmt.Errorf("%w: %q is only compacted; add delete to its cleanup.policy to delete records", queentype.ErrPolicy, d.Name)
	}
	return nil
}

// truncateBatch purges distinct partitions, and sets their results. It overwrites batch.
func (svc *Retention) truncateBatch(ctx context.Context, batch []truncation) {
	if len(batch) == 0 {
		return
	}
	ids, _ := truncationColumns(batch)
	marks, err := svc.db.Marks(ctx, ids)
	checked := map[*catalog.Queue]error{}
	for i := range batch {
		t := &batch[i]
		t.result.Err = dbcall.Wrap("read log end offset", err)
		if err == nil {
			t.marks = marks[i]
			t.result.Err = svc.prepareTruncation(ctx, t, checked)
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

// prepareTruncation checks t against its queue and watermarks, and replaces ToLogEnd with the offset.
// checked holds the batch's results of requireTruncatable.
func (svc *Retention) prepareTruncation(ctx context.Context, t *truncation, checked map[*catalog.Queue]error) error {
	m, q := t.marks, t.partition.Queue
	if !m.Found {
		return svc.catalog.ExplainMissing(ctx, t.partition)
	}
	if _, ok := checked[q]; !ok {
		checked[q] = svc.requireTruncatable(ctx, q)
	}
	if checked[q] != nil {
		return checked[q]
	}
	if t.Before == queentype.ToLogEnd {
		t.Before = m.NextOffset
	}
	if t.Before < 0 || t.Before > m.NextOffset {
		return fmt.Errorf("%w: offset %d is outside the log's range, %d to %d", queentype.ErrOffsetOutOfRange, t.Before, m.LogStart, m.NextOffset)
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
