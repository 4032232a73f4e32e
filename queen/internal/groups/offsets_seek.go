package groups

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// seek is one request to move a group in a queue.
type seek struct {
	*OffsetStore
	group string // the stored name
	queue *catalog.Queue
	to    queentype.SeekTo
	named bool // the request names its partition, which must therefore exist
}

func (svc *OffsetStore) newSeek(ctx context.Context, group, queueName string, to queentype.SeekTo) (s seek, err error) {
	if err := queentype.ValidateGroupTime(to.Time); err != nil {
		return s, err
	}
	s = seek{OffsetStore: svc, to: to}
	s.group, err = queentype.StoredHTTPGroup(group)
	if err == nil {
		s.queue, err = svc.catalog.Queue(ctx, queentype.QueueRef{Name: queueName})
	}
	return s, err
}

// Seek sets a group's offset in the named partition, or in all partitions of the queue. An empty
// group is the default group. Partitions created later start at 0. A failed call may be partly
// applied and is safe to retry.
//
// Running consumers cannot undo a seek. Their leases in these partitions end, and offsets
// pending in transactions are dropped. All Kafka consumers are removed from the group, so they
// rejoin and continue at its committed offsets.
func (svc *OffsetStore) Seek(ctx context.Context, group, queueName, partitionName string, to queentype.SeekTo) ([]queentype.Sought, error) {
	s, err := svc.newSeek(ctx, group, queueName, to)
	if err != nil {
		return nil, err
	}
	if partitionName != "" {
		s.named = true
		p, err := svc.catalog.PartitionByName(ctx, queueName, partitionName)
		if err != nil {
			return nil, err
		}
		moves, err := s.targets(ctx, []*catalog.Partition{p})
		if err != nil {
			return nil, err
		}
		return s.apply(ctx, moves)
	}
	var all []queentype.Sought
	for from := 0; ; {
		page, next, err := s.page(ctx, from)
		if err != nil {
			return nil, err
		}
		all, from = append(all, page...), next
		if next == 0 {
			return all, nil
		}
	}
}

// SeekPage is Seek for up to 2,000 partitions, starting at number from. next is the start of the
// following page, or 0 after the last. The page at 0 checks to.Offset against all partitions.
func (svc *OffsetStore) SeekPage(ctx context.Context, group, queueName string, from int, to queentype.SeekTo) (page []queentype.Sought, next int, err error) {
	if from < 0 || from > math.MaxInt32 {
		return nil, 0, fmt.Errorf("%w: the first partition is %d, must be 0 to %d", queentype.ErrInvalidRequest, from, math.MaxInt32)
	}
	s, err := svc.newSeek(ctx, group, queueName, to)
	if err != nil {
		return nil, 0, err
	}
	return s.page(ctx, from)
}

// page moves the group in the page that starts at partition number from, with one commit.
func (s seek) page(ctx context.Context, from int) (page []queentype.Sought, next int, err error) {
	moves, next, err := s.pageTargets(ctx, from)
	if from == 0 && s.to.Offset != nil { // no partition moves unless all have the offset
		for later := next; later != 0 && err == nil; {
			_, later, err = s.pageTargets(ctx, later)
		}
	}
	if err == nil {
		page, err = s.apply(ctx, moves)
	}
	if err != nil {
		return nil, 0, err
	}
	return page, next, nil
}

func (s seek) pageTargets(ctx context.Context, from int) (moves []target, next int, err error) {
	parts, next, err := s.catalog.PartitionPage(ctx, s.queue, from, commitRowsMax)
	if err != nil {
		return nil, 0, err
	}
	moves, err = s.targets(ctx, parts)
	delay.ReportProgress(ctx)
	return moves, next, err
}

// targets returns a move for each partition that still exists.
func (s seek) targets(ctx context.Context, parts []*catalog.Partition) ([]target, error) {
	ids := make([]int64, len(parts))
	for i, p := range parts {
		ids[i] = p.ID
	}
	watermarks, err := s.db.Marks(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("seek", err)
	}
	if i := slices.IndexFunc(watermarks, func(m store.Mark) bool { return !m.Found }); i >= 0 {
		if err := s.missingError(ctx, parts[i]); err != nil {
			return nil, err
		}
	}
	var atTime []int64
	if !s.to.Time.IsZero() {
		atTime, err = s.reader.OffsetsAtTime(ctx, ids, max(s.to.Time.UnixMilli(), 0))
		if err != nil {
			return nil, err
		}
	}
	moves := make([]target, 0, len(parts))
	for i, p := range parts {
		m := watermarks[i]
		offset := m.LastStable()
		switch {
		case !m.Found:
			continue
		case s.to.Offset != nil:
			offset = *s.to.Offset
			if offset < m.LogStart || offset > m.NextOffset {
				return nil, fmt.Errorf("%w: partition %q has offsets %d to %d; cannot seek to %d",
					queentype.ErrOffsetOutOfRange, p.Name, m.LogStart, m.NextOffset, offset)
			}
		case s.to.Start:
			offset = m.LogStart
		}
		if atTime != nil && atTime[i] >= 0 { // otherwise all messages are older
			offset = min(atTime[i], m.LastStable())
		}
		moves = append(moves, target{
			move{len(moves), p, store.CursorRow{Partition: p.ID, Offset: offset, Epoch: -1}}, m.LogStart > 0 && m.LogStart == m.NextOffset,
		})
	}
	return moves, nil
}

// target is the move that a seek makes in one partition.
type target struct {
	move
	emptied bool // all messages of the partition were deleted
}

// apply returns the result of the seek for each target, and moves the group there unless the seek is a dry run.
func (s seek) apply(ctx context.Context, targets []target) ([]queentype.Sought, error) {
	partitions, offsets, moves := make([]int64, len(targets)), make([]int64, len(targets)), make([]move, len(targets))
	for i, t := range targets {
		partitions[i], offsets[i], moves[i] = t.to.ID, t.row.Offset, t.move
	}
	effects, err := s.db.SeekEffects(ctx, s.group, partitions, offsets, s.to.Time)
	if err != nil {
		return nil, dbcall.Wrap("seek", err)
	}
	out := make([]queentype.Sought, len(targets))
	for i, t := range targets {
		out[i] = queentype.Sought{
			Partition: t.to.Name, PartitionID: t.to.ID, Number: int(t.to.Number), Offset: t.row.Offset,
			Skipped: effects[i].Skipped, Gone: effects[i].Gone || s.to.Start && t.emptied,
		}
	}
	if s.to.DryRun {
		return out, nil
	}
	return s.store(ctx, moves, out)
}

// skipBacklogs skips records below the targets that wait for their keys, if they are too many for the commit of the seek.
func (s seek) skipBacklogs(ctx context.Context, moves []move) error {
	var partitions, before []int64
	for _, m := range moves {
		partitions, before = append(partitions, m.row.Partition), append(before, m.row.Offset)
	}
	for {
		more, err := s.db.DropKeyBacklogs(ctx, s.group, partitions, before)
		if err != nil || !more {
			return dbcall.Wrap("seek", err)
		}
		delay.ReportProgress(ctx)
	}
}

// store moves the group to the targets, or to the log start where retention has passed them since. It updates
// and returns out, which has the expected result of each move.
func (s seek) store(ctx context.Context, moves []move, out []queentype.Sought) ([]queentype.Sought, error) {
	if err := s.skipBacklogs(ctx, moves); err != nil {
		return nil, err
	}
	var offsets []int64 // of the latest call, from the next move on
	write := func(rows []store.CursorRow) ([]bool, error) {
		result, err := s.db.Seek(ctx, s.queue.ID, s.group, cluster.KafkaGroup(s.group), rows)
		if result.Removed > 0 {
			s.brokers.SlotsChanged()
		}
		offsets = result.Offsets
		return result.Gone, err
	}
	if len(moves) == 0 { // the group must still get the queue's first messages
		_, err := write(nil)
		return nil, dbcall.Wrap("seek", err)
	}
	var missing *catalog.Partition
	_, err := s.commit(s.group, moves, write, func(m move, deleted bool) {
		if deleted {
			missing, out[m.i] = m.to, queentype.Sought{}
		} else if offsets[0] > m.row.Offset {
			out[m.i].Offset, out[m.i].Gone = offsets[0], true
		}
		offsets = offsets[1:]
	})
	if err != nil {
		return nil, dbcall.Wrap("seek", err)
	}
	if missing != nil {
		if err := s.missingError(ctx, missing); err != nil {
			return nil, err
		}
	}
	delay.ReportProgress(ctx)
	return slices.DeleteFunc(out, func(p queentype.Sought) bool { return p.PartitionID == 0 }), nil
}

// missingError returns nil if the seek goes on without a partition that has been deleted.
func (s seek) missingError(ctx context.Context, p *catalog.Partition) error {
	err := s.catalog.ExplainMissing(ctx, p)
	if errors.Is(err, queentype.ErrUnknownPartition) && !s.named {
		return nil
	}
	return err
}
