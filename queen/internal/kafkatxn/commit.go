package kafkatxn

import (
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// barrierWait limits the wait for write barriers, which only keep the caches free of gaps.
	barrierWait = 20 * time.Millisecond
	// sharedPartitionsMax keeps large transactions out of the shared commits.
	sharedPartitionsMax = 100
)

// ending is a transition on its way to the database.
type ending struct {
	store.TxnEnd
	decided   bool // applied is set
	applied   bool
	sharedErr error
}

// store runs an ending until its outcome is known. The first attempt shares its commit with those
// of other producers, which would otherwise take turns at the same partition locks.
func (svc *TxnCoordinator) store(ctx context.Context, e *ending) error {
	attempts := 0
	return svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) error {
		var held map[*catalog.Partition]bool
		attempts++
		if attempts == 1 { // a retry's result may be from another database epoch, and is not cached
			if len(e.Was.Partitions) <= sharedPartitionsMax {
				svc.endings.Do(ctx, e)
				if e.decided || e.sharedErr != nil {
					return e.sharedErr
				}
			}
			var release func()
			held, release = svc.acquireBarriers(ctx, e.Was.Partitions)
			defer release()
		}
		ended, err := svc.db.EndTxn(ctx, e.Call, e.Was, e.Next, e.Marker)
		if err == nil {
			svc.report(e, &ended, held)
		}
		return err
	})
}

// commitShared is the call of TxnCoordinator.endings.
func (svc *TxnCoordinator) commitShared(ctx context.Context, endings []*ending) {
	ends := make([]store.TxnEnd, len(endings))
	var partitions []store.TxnPartition
	for i, e := range endings {
		ends[i], partitions = e.TxnEnd, append(partitions, e.Was.Partitions...)
	}
	held, release := svc.acquireBarriers(ctx, partitions)
	defer release()
	results, err := svc.db.EndTxns(ctx, ends)
	for i, e := range endings {
		e.sharedErr = dbcall.SharedError(err)
		if results != nil {
			svc.report(e, &results[i], held)
		}
	}
}

// report passes a committed result to the caches. The caller still has the barriers in held.
func (svc *TxnCoordinator) report(e *ending, ended *store.TxnEnded, held map[*catalog.Partition]bool) {
	e.decided, e.applied = true, ended.Applied
	for i := range ended.Markers {
		m := &ended.Markers[i]
		if p := svc.cached(m.Topic, m.Partition); p != nil {
			svc.cfg.Writer.MarkerStored(p, e.Marker, &m.SegmentResult, held[p])
		} else {
			svc.cfg.OnUncachedWrite(m.QueueID, m.Partition)
		}
	}
	for _, o := range ended.Offsets {
		if p := svc.cached(o.Topic, o.Partition); p != nil {
			svc.cfg.OnMove(o.Group, p)
		}
	}
}

// acquireBarriers takes the write barriers of all cached partitions, or of none if that takes
// too long. release is idempotent.
func (svc *TxnCoordinator) acquireBarriers(ctx context.Context, partitions []store.TxnPartition) (held map[*catalog.Partition]bool, release func()) {
	held = make(map[*catalog.Partition]bool, len(partitions))
	var parts []*catalog.Partition
	for _, ref := range partitions {
		if p := svc.cached(ref.Topic, ref.Partition); p != nil && !held[p] {
			held[p], parts = true, append(parts, p)
		}
	}
	release, err := svc.cfg.Writer.TryBarriers(ctx, parts, barrierWait)
	if err != nil {
		return nil, func() {}
	}
	return held, release
}

// cached returns a partition if this broker has it in memory, and nil otherwise.
func (svc *TxnCoordinator) cached(topic uuid.UUID, partition int64) *catalog.Partition {
	if q := svc.cfg.Catalog.Cached(queentype.QueueRef{TopicID: topic}); q != nil {
		return q.PartitionByID(partition)
	}
	return nil
}
