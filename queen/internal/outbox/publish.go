package outbox

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// barrierWait is how long a shared call waits for this broker's earlier writes to its partitions.
const barrierWait = 20 * time.Millisecond

var (
	errLocked       = errors.New("another session has locked a partition")
	errQueueChanged = errors.New("the queue was deleted or reconfigured")
)

// share is the unpublished part of a batch for one partition.
type share struct {
	queue     string
	partition *catalog.Partition
	count     int // of the partitions that the rows were routed over
	rows      []int64
	messages  []*writer.Route // one per row
	err       error           // why the rows cannot be published now
}

// publish appends a batch without waiting for any partition, and returns the queues that have rows left.
func (svc *Service) publish(ctx context.Context, batch store.OutboxBatch) (blocked map[string]bool) {
	byQueue := map[string][]store.OutboxRow{}
	for _, row := range batch.Rows {
		byQueue[row.Queue] = append(byQueue[row.Queue], row)
	}
	blocked = map[string]bool{}
	var shares []*share
	for queue, rows := range byQueue {
		routed, err := svc.route(ctx, batch.Epoch, rows)
		if err != nil {
			blocked[queue] = true
		}
		shares = append(shares, routed...)
	}
	svc.appendShares(ctx, batch.Epoch, shares)
	for _, s := range shares {
		if s.err != nil {
			blocked[s.queue] = true
		}
	}
	return blocked
}

// appendShares appends shares in as few calls as possible, without waiting for any partition.
func (svc *Service) appendShares(ctx context.Context, epoch store.OutboxEpoch, shares []*share) {
	slices.SortFunc(shares, func(a, b *share) int { return cmp.Compare(a.partition.ID, b.partition.ID) })
	for bundle := range slices.Chunk(shares, svc.cfg.PartitionsMax) {
		svc.appendBundle(ctx, epoch, bundle, false)
	}
}

// appendBundle appends shares, which are in partition order, until each is empty or has an error.
func (svc *Service) appendBundle(ctx context.Context, epoch store.OutboxEpoch, bundle []*share, wait bool) {
	timeout := barrierWait
	if wait {
		timeout = svc.cfg.CallTimeout
	}
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var left []*share
	for _, s := range bundle {
		var release func()
		release, s.err = svc.cfg.Writer.AcquireBarrierUnlessStalled(waiting, s.partition)
		if s.err == nil {
			defer release()
			left = append(left, s)
		}
	}
	for len(left) > 0 { // each further call has fewer duplicates
		if err := svc.send(ctx, epoch, left, wait); err != nil {
			for _, s := range left {
				s.err = err
			}
		}
		left = slices.DeleteFunc(left, func(s *share) bool { return s.err != nil || len(s.rows) == 0 })
	}
}

// send makes one SQL call, and removes the rows that it deleted from the shares.
func (svc *Service) send(ctx context.Context, epoch store.OutboxEpoch, bundle []*share, wait bool) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	staged, segs := make([]*writer.Staged, len(bundle)), make([]store.OutboxSegment, len(bundle))
	for i, s := range bundle {
		staged[i] = svc.cfg.Writer.Stage(s.partition)
		for _, m := range s.messages {
			staged[i].Add(m, &model.Pushed{})
		}
		seg, err := staged[i].Encode(ctx)
		if err != nil {
			return err
		}
		segs[i] = store.OutboxSegment{Segment: seg, Rows: s.rows, Positions: staged[i].Positions()}
	}
	results, err := svc.cfg.DB.PublishOutbox(ctx, epoch, segs, wait)
	if err != nil {
		return err
	}
	for i, s := range bundle {
		switch r := &results[i]; r.Status {
		case store.SegmentStored:
			staged[i].Stored(r, segment.IDBase{Hi: segs[i].IDHi, Lo: segs[i].IDLo})
			svc.published.Add(float64(r.End - r.Base + 1))
			s.rows, s.messages = nil, nil
		case store.SegmentDuplicates:
			s.partition.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
			s.dropDuplicates(segs[i].Positions, r.Dups)
			svc.cfg.Writer.CountDuplicates(writer.LayerStore, len(segs[i].Rows)-len(s.rows))
		case store.SegmentBusy:
			s.err = errLocked
		case store.SegmentGone:
			staged[i].PartitionDeleted()
			s.err = errQueueChanged
		default: // the routes are stale
			s.err = cmp.Or(svc.cfg.Catalog.Reload(ctx, s.partition.Queue), errQueueChanged)
		}
	}
	return nil
}

// dropDuplicates removes the rows whose position in the segment is among dups.
func (s *share) dropDuplicates(positions []int32, dups []store.Dup) {
	duplicate := make([]bool, len(positions))
	for _, d := range dups {
		duplicate[d.Index] = true
	}
	kept := 0
	for i, at := range positions {
		if !duplicate[at] {
			s.rows[kept], s.messages[kept] = s.rows[i], s.messages[i]
			kept++
		}
	}
	s.rows, s.messages = s.rows[:kept], s.messages[:kept]
}
