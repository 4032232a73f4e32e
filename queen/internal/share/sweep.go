package share

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

const (
	// SweepEvery is the pause between checks for expired locks.
	SweepEvery = time.Second
	// Every orphanRounds rounds, the task also checks one page of all groups' states in all partitions. That finds the
	// states whose partition has been deleted.
	orphanRounds = 60
)

// Task expires locks and stores dead letters. Requests do the same for the partitions that they use, so
// the task checks only one page of states each second. It covers the partitions with numbers below store.BlocksFrom, and
// VisitBlock covers the rest.
func (svc *RecordLocks) Task() task.Task {
	var pass sweepPass
	var orphans store.ShareScan
	rounds := 0
	round := func(ctx context.Context) error {
		svc.dropUnused(idleAfter)
		svc.dropIdleReadAhead(keyIdleAfter)
		err := svc.sweepPage(ctx, &pass)
		if rounds%orphanRounds == 0 && err == nil {
			orphans, err = svc.db.ScanShares(ctx, orphans.Next, partitionsPerCall)
			err = cmp.Or(err, svc.sweepFound(ctx, orphans, svc.cfg.Brokers.Maintains))
		}
		rounds++
		return err
	}
	midPass := func() bool { return pass.after != store.ShareKey{} || pass.next != store.PassCursor{} }
	return task.Task{Name: "lock_expiry", Every: SweepEvery, Round: round, MidPass: midPass}
}

// sweepPass is the progress of one pass over the states in the partitions with numbers below store.BlocksFrom.
type sweepPass struct {
	partitions []int64
	after      store.ShareKey // the last state checked in partitions; zero once all are checked
	next       store.PassCursor
}

func (svc *RecordLocks) sweepPage(ctx context.Context, p *sweepPass) (err error) {
	if p.after == (store.ShareKey{}) {
		p.partitions, p.next, err = svc.db.FirstPartitions(ctx, p.next, partitionsPerCall, true)
		slices.Sort(p.partitions)
	}
	if len(p.partitions) == 0 {
		return err
	}
	scan, err := svc.db.CheckShares(ctx, p.partitions, p.after, partitionsPerCall)
	p.after = scan.Next
	return cmp.Or(err, svc.sweepFound(ctx, scan, svc.cfg.Brokers.Maintains))
}

// VisitBlock expires locks and stores dead letters in one block of a large queue's partitions.
func (svc *RecordLocks) VisitBlock(ctx context.Context, b store.Block) (o maintenance.BlockOutcome, err error) {
	for scan, more := (store.ShareScan{}), true; more && err == nil; more = scan.Next != (store.ShareKey{}) {
		scan, err = svc.db.CheckShares(ctx, b.Partitions, scan.Next, partitionsPerCall)
		err = cmp.Or(err, svc.sweepFound(ctx, scan, func(int64) bool { return true }))
		o.Changed += len(scan.Due)
		if scan.In != nil {
			o.DueIn(*scan.In)
		}
	}
	return o, err
}

// sweepFound sweeps the states that a scan has found due, in the partitions for which take returns true.
func (svc *RecordLocks) sweepFound(ctx context.Context, scan store.ShareScan, take func(partition int64) bool) (err error) {
	for _, key := range scan.Due {
		if take(key.Partition) {
			err = cmp.Or(err, svc.sweep(ctx, key))
			log := svc.Invalidate(key)
			if log != nil {
				svc.cfg.OnReleased(key.Group, log) // the group's pops may be waiting for a key or a lock that is free now
			}
		}
	}
	return err
}

func (svc *RecordLocks) sweep(ctx context.Context, key store.ShareKey) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	defer svc.Invalidate(key)
	for {
		expired, more, err := svc.db.SweepShare(ctx, key)
		svc.metrics.expired.Add(float64(expired))
		if !more {
			return err
		}
	}
}
