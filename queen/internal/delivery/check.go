package delivery

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// checkPartitions finds out with one query which of an attempt's partitions have nothing to claim.
func (svc *Leases) checkPartitions(ctx context.Context, p *pop) error {
	defer svc.readySet.update(p.attempt.End)
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	rows, err := svc.db.UnfinishedAmong(ctx, p.set.key.group, idsOf(p.attempt.Partitions))
	if err != nil {
		return dbcall.Wrap("scan for messages", err)
	}
	found := make(map[int64]store.Claimable, len(rows))
	for _, row := range rows {
		found[row.Partition] = row
	}
	svc.readySet.update(func(now time.Time) {
		for _, partition := range p.attempt.Partitions {
			if row, ok := found[partition.ID]; !ok {
				p.attempt.Drained(partition)
			} else if row.WaitMs > 0 {
				p.attempt.Later(partition, time.Duration(row.WaitMs)*time.Millisecond, row.LogEnd, now)
			}
		}
	})
	return nil
}

// sortByLastService sorts partitions by when the group last got messages from them, least recently first. Partitions
// that never served the group come before all others. The order comes from PostgreSQL, so turns stay fair after a set
// has been dropped from memory.
func (svc *Leases) sortByLastService(ctx context.Context, group string, parts []*catalog.Partition) ([]*catalog.Partition, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	order, err := svc.db.OrderByLastService(ctx, group, idsOf(parts))
	sorted := make([]*catalog.Partition, len(order))
	for i, at := range order {
		sorted[i] = parts[at]
	}
	return sorted, dbcall.Wrap("scan for messages", err)
}

func idsOf(parts []*catalog.Partition) []int64 {
	ids := make([]int64, len(parts))
	for i, p := range parts {
		ids[i] = p.ID
	}
	return ids
}
