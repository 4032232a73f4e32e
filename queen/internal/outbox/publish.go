package outbox

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// share is the unpublished part of a batch for one partition.
type share struct {
	writer.PartitionShare
	queue string
	count int // of the partitions that the rows were routed over
	rows  []int64
	held  error // why rows beyond these were left in the outbox
}

// appendBatch appends a batch without waiting for any partition, and returns the queues that have rows left.
func (svc *Service) appendBatch(ctx context.Context, batch store.OutboxBatch) (blocked map[string]bool) {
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
	svc.appendShares(ctx, batch.Epoch, shares, false)
	for _, s := range shares {
		if s.Err != nil {
			blocked[s.queue] = true
		}
	}
	return blocked
}

// appendShares appends shares in as few calls as possible, until each is empty or has an error.
func (svc *Service) appendShares(ctx context.Context, epoch store.OutboxEpoch, shares []*share, wait bool) {
	shares = slices.DeleteFunc(slices.Clone(shares), func(s *share) bool { return len(s.rows) == 0 }) // these keep their error
	slices.SortFunc(shares, func(a, b *share) int { return cmp.Compare(a.Partition.ID, b.Partition.ID) })
	for bundle := range slices.Chunk(shares, svc.cfg.PartitionsMax) {
		writer.Publish(ctx, svc.publisher, bundle, wait, func(left []*share) ([]*share, error) {
			if err := svc.send(ctx, epoch, left, wait); err != nil {
				return nil, err
			}
			// Each further call has fewer rows.
			return slices.DeleteFunc(left, func(s *share) bool { return s.Err != nil || len(s.rows) == 0 }), nil
		})
	}
	for _, s := range shares {
		s.Err = cmp.Or(s.Err, s.held)
	}
}

// send makes one SQL call, and removes the rows that it deleted from the shares.
func (svc *Service) send(ctx context.Context, epoch store.OutboxEpoch, bundle []*share, wait bool) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	staged, segs := make([]*writer.Staged, len(bundle)), make([]store.OutboxSegment, len(bundle))
	for i, s := range bundle {
		staged[i] = svc.cfg.Writer.Stage(s.Partition)
		for _, m := range s.Routes {
			staged[i].Add(m, &queentype.Pushed{})
		}
		seg, err := staged[i].Encode(ctx)
		if err != nil {
			return err
		}
		segs[i] = store.OutboxSegment{Segment: seg, Rows: s.rows, Positions: staged[i].Positions(), Claims: staged[i].Claims()}
	}
	results, err := svc.cfg.DB.PublishOutbox(ctx, epoch, segs, wait)
	if err != nil {
		return err
	}
	for i, s := range bundle {
		switch r := &results[i]; r.Status {
		case store.SegmentStored:
			staged[i].Stored(r, queentype.IDBase{Hi: segs[i].IDHi, Lo: segs[i].IDLo})
			svc.published.Add(float64(r.End - r.Base + 1))
			s.rows, s.Routes = nil, nil
		case store.SegmentDuplicates:
			s.Partition.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
			s.dropDuplicates(segs[i].Positions, r.Dups)
			svc.cfg.Writer.CountDuplicates(writer.LayerStore, len(segs[i].Rows)-len(s.rows))
		case store.SegmentHeld:
			// The rows before the first held id can go on.
			svc.publisher.Refuse(ctx, &s.PartitionShare, staged[i], r.Status)
			n := slices.Index(segs[i].Positions, r.Dups[0].Index)
			s.rows, s.Routes, s.held, s.Err = s.rows[:n], s.Routes[:n], s.Err, nil
		default:
			svc.publisher.Refuse(ctx, &s.PartitionShare, staged[i], r.Status)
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
			s.rows[kept], s.Routes[kept] = s.rows[i], s.Routes[i]
			kept++
		}
	}
	s.rows, s.Routes = s.rows[:kept], s.Routes[:kept]
}
