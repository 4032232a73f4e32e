package jobs

import (
	"context"
	"errors"
	"fmt"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// FindMessage looks up an id in a partition's log, then in its dead letters, in which case
// dead is set. It returns ErrUnresolvable if there is no match.
func (svc *DeadLetterQueue) FindMessage(ctx context.Context, partitionID int64, id []byte) (queue string, m queentype.StoredMessage, dead *queentype.DeadLetter, err error) {
	queue, name, start, err := svc.db.PartitionPlace(ctx, partitionID)
	if errors.Is(err, store.ErrNotFound) {
		return "", m, nil, fmt.Errorf("%w: there is no partition %d", queentype.ErrUnresolvable, partitionID)
	}
	if err != nil {
		return "", m, nil, dbcall.Wrap("find message", err)
	}
	var uids []store.UID
	if hi, lo, ok := segment.ParseID(id); ok {
		uids = []store.UID{{Hi: hi, Lo: lo}}
	}
	byHash, byUID, err := svc.db.ResolveIDs(ctx, partitionID, start, [][16]byte{dedup.Of(id)}, uids)
	if err != nil {
		return "", m, nil, dbcall.Wrap("find message", err)
	}
	offset := byHash[0]
	if offset < 0 && len(byUID) > 0 {
		offset = byUID[0]
	}
	if byHash[0] >= 0 {
		offset, err = svc.currentCopy(ctx, queue, name, id, offset)
		if err != nil {
			return "", m, nil, err
		}
	}
	if offset >= 0 {
		got, err := svc.db.Read(ctx, []store.ReadSpan{{Partition: partitionID, Offset: offset, MaxBytes: 1}}, 1, true)
		if err != nil {
			return "", m, nil, dbcall.Wrap("find message", err)
		}
		for _, row := range got[0].Segments {
			seg, err := segment.NewFilter(got[0].LastStable, got[0].Aborted).Load(row)
			if err != nil {
				return "", m, nil, err
			}
			msgs, _, err := reader.DecodeMessages(&catalog.Partition{ID: partitionID, Name: name}, []*segment.Segment{seg}, offset, offset, reader.NewDecodeBudget(0))
			if err != nil || len(msgs) > 0 {
				if err == nil {
					m = msgs[0]
				}
				return queue, m, nil, err
			}
		}
	}
	letters, _, err := svc.DeadLetters(ctx, queentype.DeadQuery{Queue: queue, Filter: queentype.Filter{Partition: name}, TransactionID: id, Limit: 1, SkipCount: true})
	if err != nil {
		return "", m, nil, err
	}
	if len(letters) == 0 {
		return "", m, nil, fmt.Errorf("%w: no message %q in partition %d; it may have aged out", queentype.ErrUnresolvable, id, partitionID)
	}
	return queue, letters[0].Message, &letters[0], nil
}

// currentCopy returns the offset that an id stands for, given its first. Where an id returns after each
// job, that is its latest.
func (svc *DeadLetterQueue) currentCopy(ctx context.Context, queue, partition string, id []byte, first int64) (int64, error) {
	p, err := svc.catalog.PartitionByName(ctx, queue, partition)
	if err != nil || !p.Queue.Desc.Load().Options.DedupUntilCompleted {
		return first, err
	}
	rows, err := svc.db.FindID(ctx, store.Span{Queue: p.Queue.ID, From: int(p.Number), To: int(p.Number) + 1}, dedup.Of(id), nil)
	if len(rows) == 0 || rows[0].Open {
		return first, dbcall.Wrap("find message", err)
	}
	return max(first, rows[0].Offset), nil
}
