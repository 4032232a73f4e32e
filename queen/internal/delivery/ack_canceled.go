package delivery

import (
	"bytes"
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// resolveCanceled resolves the acks of jobs that were canceled while they were leased. The lease no longer holds those
// jobs, but SQL must still see their acks. missing lists the unresolved indexes of offsets, and the result lists the
// indexes that remain unresolved.
func (svc *Service) resolveCanceled(ctx context.Context, k ackKey, acks []queentype.Ack, index []int, offsets []int64, missing []int) ([]int, error) {
	if k.lease == uuid.Nil || len(missing) == 0 {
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
