package jobs

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// IDsAt returns the id of the message at each of the ascending offsets, or nil where it is gone.
func (svc *Control) IDsAt(ctx context.Context, k store.ShareKey, offsets []int64) ([][]byte, error) {
	messages, err := svc.messagesAt(ctx, k, offsets)
	ids := make([][]byte, len(offsets))
	for i, o := range offsets {
		if m := messages[o]; m != nil {
			ids[i] = m.TransactionID
		}
	}
	return ids, err
}

// NotifyChanged tells this broker's pops that a group may have finished jobs in a partition.
func (svc *Control) NotifyChanged(ctx context.Context, k store.ShareKey) error {
	svc.cfg.Shares.Invalidate(k)
	queue, name, _, err := svc.cfg.DB.PartitionPlace(ctx, k.Partition)
	if err != nil {
		return err
	}
	p, err := svc.cfg.Catalog.PartitionByName(ctx, queue, name)
	if err == nil {
		svc.cfg.OnChange(k.Group, p)
	}
	return err
}

// CanceledJobs returns the jobs of a lease that were canceled, or finished by their receipts, and for which it has sent no ack yet.
func (svc *Control) CanceledJobs(ctx context.Context, lease uuid.UUID) ([]queentype.CanceledJob, error) {
	rows, err := svc.cfg.DB.RevokedJobs(ctx, lease)
	var jobs []queentype.CanceledJob
	for _, row := range rows {
		jobs = append(jobs, queentype.CanceledJob(row))
	}
	return jobs, dbcall.Wrap("find canceled jobs", err)
}
