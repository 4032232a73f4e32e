package groups

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// CommitInTxn is CommitOffsets for offsets that take effect when a transaction commits. The
// accepted offsets are stored together or not at all.
func (svc *OffsetStore) CommitInTxn(ctx context.Context, txn store.TxnRef, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	if len(cs) > store.TxnSizeMax {
		return nil, dbcall.TxnError(store.TxnTooLarge, txn)
	}
	w := svc.order.begin(group, fence)
	defer svc.order.end(w)
	out, accepted := svc.resolveCommit(ctx, cs)
	if len(accepted) == 0 {
		return out, nil
	}
	rows := make([]store.CursorRow, len(accepted))
	for i, m := range accepted {
		rows[i] = m.row
	}
	var status store.TxnStatus
	if err := svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		status, err = svc.db.AddTxnOffsets(ctx, txn, group, w.fence, rows)
		svc.order.observe(w, err)
		return err
	}); err != nil {
		return nil, dbcall.Wrap("add offsets to transaction", err)
	}
	if status != store.TxnOK {
		return nil, dbcall.TxnError(status, txn)
	}
	return out, nil
}

// FetchStableOffsets is FetchOffsets, except that a partition with an offset pending in a
// transaction has ErrUnstableOffset, even if it has no committed offset.
func (svc *OffsetStore) FetchStableOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	name, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	// Read pending offsets first. In the other order, both reads would miss a transaction
	// that commits between them.
	pending, err := svc.db.PendingOffsets(ctx, name)
	if err != nil {
		return nil, dbcall.Wrap("fetch offsets", err)
	}
	out, err := svc.FetchOffsets(ctx, group, refs)
	if err != nil || len(pending) == 0 {
		return out, err
	}
	index := make(map[queentype.PartitionRef][]int, len(out)) // by name, or by topic id without one
	for i, c := range out {
		if c.Partition.Queue.Name != "" {
			c.Partition.Queue.TopicID = uuid.Nil
		}
		index[c.Partition] = append(index[c.Partition], i)
	}
	for _, p := range pending {
		in := func(q queentype.QueueRef) queentype.PartitionRef {
			return queentype.PartitionRef{Queue: q, Number: p.Number}
		}
		unstable := queentype.Cursor{Partition: in(queentype.QueueRef{Name: p.Queue, TopicID: p.Topic}), Offset: -1, Epoch: -1, Err: queentype.ErrUnstableOffset}
		found := slices.Concat(index[in(queentype.QueueRef{Name: p.Queue})], index[in(queentype.QueueRef{TopicID: p.Topic})])
		for _, i := range found {
			out[i] = unstable
		}
		if refs == nil && len(found) == 0 {
			out = append(out, unstable)
		}
	}
	return out, nil
}
