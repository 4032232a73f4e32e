package offsets

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/progress"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// seek is one request to move a group in a queue.
type seek struct {
	*Service
	group string // the stored name
	queue *catalog.Queue
	to    queentype.SeekTo
	named bool // the request names its partition, which must therefore exist
}

func (svc *Service) newSeek(ctx context.Context, group, queueName string, to queentype.SeekTo) (s seek, err error) {
	s = seek{Service: svc, to: to}
	s.group, err = model.StoredHTTPGroup(group)
	if err == nil {
		s.queue, err = svc.catalog.Queue(ctx, queentype.QueueRef{Name: queueName})
	}
	return s, err
}

// Seek sets a group's offset in the named partition, or in all partitions of the queue. See
// queen.Engine.Seek.
func (svc *Service) Seek(ctx context.Context, group, queueName, partitionName string, to queentype.SeekTo) ([]queentype.Sought, error) {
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
		return s.store(ctx, moves)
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

// SeekPage is Seek for one page of partitions. See queen.Engine.SeekPage.
func (svc *Service) SeekPage(ctx context.Context, group, queueName string, from int, to queentype.SeekTo) (page []queentype.Sought, next int, err error) {
	if from < 0 || from > math.MaxInt32 {
		return nil, 0, fmt.Errorf("%w: the first partition is %d, must be 0 to %d", model.ErrInvalidRequest, from, math.MaxInt32)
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
		page, err = s.store(ctx, moves)
	}
	if err != nil {
		return nil, 0, err
	}
	return page, next, nil
}

func (s seek) pageTargets(ctx context.Context, from int) (moves []move, next int, err error) {
	parts, next, err := s.catalog.PartitionPage(ctx, s.queue, from, commitRowsMax)
	if err != nil {
		return nil, 0, err
	}
	moves, err = s.targets(ctx, parts)
	progress.Report(ctx)
	return moves, next, err
}

// targets returns a move for each partition that still exists.
func (s seek) targets(ctx context.Context, parts []*catalog.Partition) ([]move, error) {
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
	moves := make([]move, 0, len(parts))
	for i, p := range parts {
		m := watermarks[i]
		target := m.LastStable()
		switch {
		case !m.Found:
			continue
		case s.to.Offset != nil:
			target = *s.to.Offset
			if target < m.LogStart || target > m.NextOffset {
				return nil, fmt.Errorf("%w: partition %q has offsets %d to %d; cannot seek to %d",
					model.ErrOffsetOutOfRange, p.Name, m.LogStart, m.NextOffset, target)
			}
		case s.to.Start:
			target = m.LogStart
		}
		if atTime != nil && atTime[i] >= 0 { // otherwise all messages are older
			target = min(atTime[i], m.LastStable())
		}
		moves = append(moves, move{len(moves), p, store.CursorRow{Partition: p.ID, Offset: target, Epoch: -1}})
	}
	return moves, nil
}

type backlogs struct {
	Partitions []int64
	Groups     []string
	Before     []int64
}

var keysBacklogDrop = store.Query[backlogs, bool]("keys_backlog_drop")

// skipBacklogs skips records below the targets that wait for their keys, if they are too many for the commit of the seek.
func (s seek) skipBacklogs(ctx context.Context, moves []move) error {
	var b backlogs
	for _, m := range moves {
		b.Partitions, b.Groups, b.Before = append(b.Partitions, m.row.Partition), append(b.Groups, s.group), append(b.Before, m.row.Offset)
	}
	for {
		more, err := keysBacklogDrop(ctx, s.db, b)
		if err != nil || !more[0] {
			return dbcall.Wrap("seek", err)
		}
		progress.Report(ctx)
	}
}

// store moves the group to the targets, or to the log start where retention has passed them since.
func (s seek) store(ctx context.Context, moves []move) ([]queentype.Sought, error) {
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
	out := make([]queentype.Sought, len(moves))
	var missing *catalog.Partition
	_, err := s.commit(s.group, moves, write, func(m move, deleted bool) {
		if deleted {
			missing = m.to
		} else {
			out[m.i] = queentype.Sought{Partition: m.to.Name, PartitionID: m.to.ID, Number: int(m.to.Number), Offset: offsets[0]}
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
	progress.Report(ctx)
	return slices.DeleteFunc(out, func(p queentype.Sought) bool { return p.PartitionID == 0 }), nil
}

// missingError returns nil if the seek goes on without a partition that has been deleted.
func (s seek) missingError(ctx context.Context, p *catalog.Partition) error {
	err := s.catalog.ExplainMissing(ctx, p)
	if errors.Is(err, model.ErrUnknownPartition) && !s.named {
		return nil
	}
	return err
}
