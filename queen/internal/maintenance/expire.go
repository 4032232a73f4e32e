package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of the calls that serve many partitions, which they lock.
const (
	emptiedBatchMax = 250
	quietBatchMax   = 50
	idleBatchMax    = 100 // this call also holds up the creation of partitions in its queue
)

// VisitBlock is the task of retention in large queues.
func (svc *Retention) VisitBlock(ctx context.Context, b store.Block) (BlockOutcome, error) {
	return svc.expire(ctx, b.Partitions)
}

// expire deletes what is due in the partitions. It continues past a failure, and returns the first.
func (svc *Retention) expire(ctx context.Context, partitions []int64) (o BlockOutcome, failed error) {
	checks, err := svc.check(ctx, partitions)
	if err != nil {
		return o, err
	}
	for _, c := range checks {
		if c.LogStart >= 0 || c.Sidecar || c.Idle {
			o.Changed++
		}
	}
	served, failed := svc.purgeTogether(ctx, checks)
	if len(served) > 0 {
		again, err := svc.check(ctx, served)
		if err != nil {
			return o, cmp.Or(failed, err)
		}
		checks = append(slices.DeleteFunc(checks, func(c store.RetentionCheck) bool {
			_, found := slices.BinarySearch(served, c.Partition)
			return found
		}), again...)
	}
	svc.cfg.OnCheck(checks)
	idle := map[int64][]int64{} // by queue
	for _, c := range checks {
		switch {
		case c.LogStart >= 0 || c.Sidecar:
			failed = cmp.Or(failed, svc.purgePartition(ctx, c))
			o.DueIn(0) // the next check finds what follows
		case c.Idle:
			idle[c.Queue] = append(idle[c.Queue], c.Partition)
		case c.In != nil && *c.In > 0:
			o.DueIn(*c.In)
		case c.In != nil:
			o.Waiting = true
		}
		o.Waiting = o.Waiting || c.Consumable
	}
	for queue, ids := range idle {
		left, err := svc.deleteIdle(ctx, queue, ids)
		o.Waiting, failed = o.Waiting || left > 0, cmp.Or(failed, err)
	}
	return o, failed
}

func (svc *Retention) check(ctx context.Context, partitions []int64) ([]store.RetentionCheck, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	return svc.db.CheckRetention(ctx, partitions, retentionRowsMax, idIndexSecondsMin)
}

// purgeTogether serves the partitions that lose their last messages or have long been quiet. Those are
// numerous, and their locks delay few appends. It returns the ascending ids that it has tried.
func (svc *Retention) purgeTogether(ctx context.Context, checks []store.RetentionCheck) (served []int64, failed error) {
	var emptied, quiet []int64
	var bytes int64
	flush := func() {
		starts, err := svc.db.PurgeExpired(ctx, emptied, retentionRowsMax)
		for id, start := range starts {
			svc.logCache.InvalidateBelow(id, start)
		}
		emptied, bytes, failed = nil, 0, cmp.Or(failed, err)
	}
	for _, c := range checks {
		small, old := c.LastBytes >= 0 && c.LastBytes <= purgeBytesMax, c.Sidecar && c.Quiet
		if small {
			if len(emptied) == emptiedBatchMax || bytes+c.LastBytes > purgeBytesMax {
				flush()
			}
			emptied, bytes = append(emptied, c.Partition), bytes+c.LastBytes
		}
		if old {
			quiet = append(quiet, c.Partition)
		}
		if small || old {
			served = append(served, c.Partition)
		}
	}
	if len(emptied) > 0 {
		flush()
	}
	for ids := range slices.Chunk(quiet, quietBatchMax) {
		failed = cmp.Or(failed, svc.db.PurgeSidecars(ctx, ids, retentionRowsMax/len(ids), purgeBytesMax/int64(len(ids)), idIndexSecondsMin, queentype.ProducerExpirySeconds))
	}
	return served, failed
}

// deleteIdle deletes partitions of a queue, and returns how many of them SQL has kept.
func (svc *Retention) deleteIdle(ctx context.Context, queue int64, partitions []int64) (left int, err error) {
	left = len(partitions)
	for ids := range slices.Chunk(partitions, idleBatchMax) {
		deleted, err := svc.db.DeleteIdlePartitions(ctx, queue, ids, idIndexSecondsMin)
		if err != nil {
			return left, err
		}
		left -= len(deleted)
		svc.deletedPartitions.Add(float64(len(deleted)))
	}
	return left, nil
}

// purgePartition deletes all expired data of a partition. It loops because a busy partition writes
// more segments per round than one query returns. It leaves the few that expire meanwhile to the next round,
// because it would otherwise follow the workers of a busy queue for ever.
func (svc *Retention) purgePartition(ctx context.Context, d store.RetentionCheck) error {
	for {
		more := false
		if d.LogStart >= 0 {
			// Raise the log start first, so that no reader asks for deleted segments. SQL decides again
			// how far, because a group may have been created or moved since d was read.
			start, postponed, err := svc.db.ApplyRetention(ctx, d.Partition, retentionRowsMax)
			if errors.Is(err, store.ErrNotFound) {
				return nil // the queue was deleted meanwhile
			}
			if err != nil {
				return err
			}
			svc.logCache.InvalidateBelow(d.Partition, start)
			many := false // the step has probably reached a limit. Half allows for the rows that another broker has deleted
			if err := dbcall.RepeatStep(ctx, func() (bool, error) {
				deleted, more, err := svc.db.PurgeSegments(ctx, d.Partition, retentionRowsMax, purgeBytesMax)
				many = many || more || deleted >= retentionRowsMax/2
				return more, err
			}); err != nil {
				return err
			}
			more = !postponed && (many || start < d.LogStart) // a held job stops the log start early
		}
		if d.Sidecar {
			if err := dbcall.RepeatStep(ctx, func() (more bool, err error) {
				_, more, err = svc.db.PurgeSidecar(ctx, d.Partition, retentionRowsMax, purgeBytesMax, idIndexSecondsMin, queentype.ProducerExpirySeconds)
				return more, err
			}); err != nil {
				return err
			}
		}
		if !more {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		due, err := svc.check(ctx, []int64{d.Partition})
		if err != nil || len(due) == 0 {
			return err
		}
		d = due[0]
	}
}

// Limits of the expiry of ids that are unique in a whole queue.
const (
	indexRowsMax  = 5000 // ids deleted per call
	indexCallsMax = 20   // such calls per round
	// indexRescanRounds is the number of rounds between rescans for ids that were skipped while locked.
	indexRescanRounds = 60
)

// indexExpiry is the state of that expiry. It belongs to the goroutine of Retention.Task.
type indexExpiry struct {
	cursor store.IndexCursor
	rounds int // that have caught up
}

// expireIndex deletes some expired ids from dedup_index. A backlog must not stop the other retention.
func (svc *Retention) expireIndex(ctx context.Context) (more bool, err error) {
	for calls := 0; calls < indexCallsMax && ctx.Err() == nil; calls++ {
		more, err := svc.db.ExpireIndexedIDs(ctx, &svc.index.cursor, idIndexSecondsMin, indexRowsMax)
		if err != nil {
			return false, err
		}
		if !more {
			svc.index.rounds++
			if svc.index.rounds == indexRescanRounds {
				svc.index = indexExpiry{}
			}
			return false, nil
		}
	}
	return true, nil
}
