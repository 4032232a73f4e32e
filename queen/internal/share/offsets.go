package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ShareOffsets returns a share group's start offset and lag in each of refs, or in all its topics if refs is nil.
func (svc *RecordLocks) ShareOffsets(ctx context.Context, id string, refs []queentype.PartitionRef) ([]queentype.ShareOffset, error) {
	g, err := svc.find(ctx, id)
	if err == nil && refs == nil {
		refs, err = svc.partitionsOf(ctx, g.topics)
	}
	if err != nil {
		return nil, err
	}
	logs, errs := svc.resolve(ctx, refs)
	out := make([]queentype.ShareOffset, len(refs))
	var known []int
	for i, log := range logs {
		out[i] = queentype.ShareOffset{Partition: refs[i], Start: -1, Lag: -1, Err: errs[i]}
		if log != nil {
			out[i].Partition, known = log.Ref(), append(known, i)
		}
	}
	for chunk := range slices.Chunk(known, partitionsPerCall) {
		ids := make([]int64, len(chunk))
		for n, i := range chunk {
			ids[n] = logs[i].ID
		}
		states, err := svc.db.ShareStates(ctx, g.name, ids)
		if err != nil {
			return nil, dbcall.Wrap("read share offsets", err)
		}
		for n, s := range states {
			if s.Kind == store.GroupShare {
				out[chunk[n]].Start, out[chunk[n]].Lag = s.Start, min(s.LogEnd-s.Next+s.Unfinished, s.LogEnd-s.Start)+s.Waiting
			}
		}
	}
	return out, nil
}

func (svc *RecordLocks) partitionsOf(ctx context.Context, topics []uuid.UUID) (refs []queentype.PartitionRef, err error) {
	byID := make([]queentype.QueueRef, len(topics))
	for i, id := range topics {
		byID[i].TopicID = id
	}
	queues, err := svc.queues(ctx, byID)
	for _, q := range queues {
		if q != nil {
			for n := range q.Describe().Partitions {
				refs = append(refs, queentype.PartitionRef{Queue: queentype.QueueRef{Name: q.Name(), TopicID: q.Topic}, Number: int32(n)})
			}
		}
	}
	return refs, err
}

// AlterShareOffsets restarts a share group at the given offsets, creating it if needed, and
// returns one error per offset. It fails with ErrGroupNotEmpty while a record is locked. The
// coordinator must check for members.
func (svc *RecordLocks) AlterShareOffsets(ctx context.Context, id string, fence store.Fence, targets []queentype.ShareOffset) ([]error, error) {
	group, err := queentype.StoredGroupName(id)
	if err != nil {
		return nil, err
	}
	refs := make([]queentype.PartitionRef, len(targets))
	for i, t := range targets {
		refs[i] = t.Partition
	}
	logs, errs := svc.resolve(ctx, refs)
	var topics []queentype.QueueRef
	var valid []int
	for i, t := range targets {
		if errs[i] == nil && t.Start < 0 {
			errs[i] = fmt.Errorf("%w: start offset %d is negative", queentype.ErrInvalidRequest, t.Start)
		}
		if errs[i] == nil {
			topics, valid = append(topics, t.Partition.Queue), append(valid, i)
		}
	}
	if err := svc.InitShareGroup(ctx, id, topics); err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(valid, partitionsPerCall) {
		var ids, starts, reset []int64
		for _, i := range chunk {
			ids, starts = append(ids, logs[i].ID), append(starts, targets[i].Start)
		}
		call := uuid.Must(uuid.NewV7())
		if err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
			reset, err = svc.db.AlterShareOffsets(ctx, call, group, fence, ids, starts)
			return err
		}); err != nil {
			return nil, groups.GroupError("alter share offsets", id, err)
		}
		for _, i := range chunk {
			svc.Invalidate(store.ShareKey{Partition: logs[i].ID, Group: group})
			if _, found := slices.BinarySearch(reset, logs[i].ID); !found {
				errs[i] = catalog.UnknownQueueError(refs[i].Queue)
			}
		}
	}
	return errs, nil
}

// DeleteShareOffsets deletes a share group's state in topics and returns one error per topic,
// ErrUnknownQueue if there was none. It fails with ErrUnknownGroup or like AlterShareOffsets.
// DeleteGroup deletes the whole group.
func (svc *RecordLocks) DeleteShareOffsets(ctx context.Context, id string, fence store.Fence, topics []queentype.QueueRef) ([]error, error) {
	g, err := svc.find(ctx, id)
	if err != nil {
		return nil, err
	}
	if !g.exists {
		return nil, cmp.Or(svc.cfg.Retrier.AwaitStandby(ctx), fmt.Errorf("%w: there is no share group %q", queentype.ErrUnknownGroup, id))
	}
	queues, err := svc.queues(ctx, topics)
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(topics))
	for i, q := range queues {
		if q == nil {
			errs[i] = catalog.UnknownQueueError(topics[i])
			continue
		}
		err := svc.cfg.Offsets.Unsubscribe(ctx, g.name, fence, q)
		switch {
		case errors.Is(err, queentype.ErrUnknownGroup):
			errs[i] = fmt.Errorf("%w: the group has no offsets in %q", queentype.ErrUnknownQueue, q.Name())
		case err != nil:
			return nil, err
		}
	}
	return errs, nil
}
