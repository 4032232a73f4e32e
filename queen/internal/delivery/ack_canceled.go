package delivery

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// resolveCanceled resolves the acks of jobs that were canceled while they were leased. The lease no longer holds those
// jobs, but SQL must still see their acks. missing lists the unresolved indexes of offsets, and the result lists the
// indexes that remain unresolved.
func (svc *Leases) resolveCanceled(ctx context.Context, k ackKey, acks []queentype.Ack, index []int, offsets []int64, missing []int) ([]int, error) {
	if len(missing) == 0 {
		return missing, nil
	}
	canceled, err := svc.db.CanceledJobs(ctx, k.lease)
	return slices.DeleteFunc(missing, func(n int) bool {
		at := slices.IndexFunc(canceled, func(c store.CanceledJob) bool {
			return c.Partition == k.partition && bytes.Equal(c.ID, acks[index[n]].TransactionID)
		})
		if at >= 0 {
			offsets[n] = canceled[at].Offset
		}
		return at >= 0
	}), dbcall.Wrap("resolve ids", err)
}

// endedResults returns the result of each ack that had no effect, because its job had left the lease. The ack succeeds if an
// SQL transaction has completed the job. Otherwise the job was canceled.
func (svc *Leases) endedResults(ctx context.Context, c *CursorAcks, offsets []int64) map[int64]error {
	if len(offsets) == 0 {
		return nil
	}
	completed, err := store.Query[int64](ctx, svc.db, store.ReceiptsAmongSQL, store.Args{{"partition", c.Partition}, {"group", c.Group}, {"offsets", offsets}})
	results := make(map[int64]error, len(offsets))
	for _, o := range offsets {
		results[o] = cmp.Or(dbcall.Wrap("ack", err), queentype.ErrJobCanceled)
	}
	for _, o := range completed {
		results[o] = nil
	}
	return results
}
