package offsets

import (
	"context"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Seek sets a group's offset in the named partition, or in all partitions of the queue. See
// queen.Engine.Seek.
func (svc *Service) Seek(ctx context.Context, group, queueName, partitionName string, to queentype.SeekTo) ([]queentype.Sought, error) {
	name, err := model.StoredHTTPGroup(group)
	if err != nil {
		return nil, err
	}
	q, err := svc.catalog.Queue(ctx, queentype.QueueRef{Name: queueName})
	if err != nil {
		return nil, err
	}
	parts := make([]*catalog.Partition, 1)
	if partitionName == "" {
		parts, err = svc.catalog.AllPartitions(ctx, q)
	} else {
		parts[0], err = svc.catalog.PartitionByName(ctx, queueName, partitionName)
	}
	if err != nil {
		return nil, err
	}
	targets, err := svc.seekTargets(ctx, parts, to)
	if err != nil {
		return nil, err
	}
	return svc.storeSeek(ctx, name, q, parts, targets)
}

// storeSeek moves a group to the targets, or to the log start where retention has passed them since.
func (svc *Service) storeSeek(ctx context.Context, group string, q *catalog.Queue, parts []*catalog.Partition, targets []int64) (out []queentype.Sought, err error) {
	var offsets []int64 // of the latest call, from the next move on
	write := func(rows []store.CursorRow) ([]bool, error) {
		result, err := svc.db.Seek(ctx, q.ID, group, cluster.KafkaGroup(group), rows)
		if result.Removed > 0 {
			svc.brokers.SlotsChanged()
		}
		offsets = result.Offsets
		return result.Gone, err
	}
	if len(parts) == 0 { // the group must still get the queue's first messages
		_, err = write(nil)
		return nil, dbcall.Wrap("seek", err)
	}
	moves := make([]move, len(parts))
	for i, p := range parts {
		moves[i] = move{i, p, store.CursorRow{Partition: p.ID, Offset: targets[i], Epoch: -1}}
	}
	out = make([]queentype.Sought, len(parts))
	var queueDeleted bool
	_, err = svc.commit(group, moves, write, func(m move, deleted bool) {
		out[m.i] = queentype.Sought{Partition: m.to.Name, PartitionID: m.to.ID, Number: int(m.to.Number), Offset: offsets[0]}
		offsets, queueDeleted = offsets[1:], queueDeleted || deleted
	})
	switch {
	case err != nil:
		return nil, dbcall.Wrap("seek", err)
	case queueDeleted:
		return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: q.Name()})
	}
	return out, nil
}

// seekTargets returns the target offset of each partition.
func (svc *Service) seekTargets(ctx context.Context, parts []*catalog.Partition, to queentype.SeekTo) ([]int64, error) {
	ids := make([]int64, len(parts))
	for i, p := range parts {
		ids[i] = p.ID
	}
	watermarks, err := svc.db.Marks(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("seek", err)
	}
	targets := make([]int64, len(parts))
	for i, p := range parts {
		m := watermarks[i]
		switch {
		case !m.Found:
			svc.catalog.Invalidate(p.Queue)
			return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: p.Queue.Name()})
		case to.Offset != nil:
			targets[i] = *to.Offset
			if *to.Offset < m.LogStart || *to.Offset > m.NextOffset {
				return nil, fmt.Errorf("%w: partition %q has offsets %d to %d; cannot seek to %d",
					model.ErrOffsetOutOfRange, p.Name, m.LogStart, m.NextOffset, *to.Offset)
			}
		case to.Start:
			targets[i] = m.LogStart
		default:
			targets[i] = m.LastStable()
		}
		if to.Time.IsZero() {
			continue
		}
		a, err := svc.reader.OffsetAt(ctx, p, max(to.Time.UnixMilli(), 0), m)
		if err != nil {
			return nil, err
		}
		if a.Offset >= 0 { // otherwise all messages are older
			targets[i] = min(a.Offset, m.LastStable())
		}
	}
	return targets, nil
}
