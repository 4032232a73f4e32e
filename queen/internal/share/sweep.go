package share

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/blocks"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/store"
)

const (
	// SweepEvery is the pause between checks for expired locks.
	SweepEvery = time.Second
	// orphanRounds is the number of rounds between checks of a page of all states, which find
	// those that have outlived their partition.
	orphanRounds = 60
)

// Run expires locks and stores dead letters until ctx ends. Requests do the same for their own partitions,
// so it checks only a page of states each second, in the queues' first partitions. VisitBlock serves the others.
func (svc *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { svc.Undos.Run(ctx) })
	logError := dbcall.ErrorLogger(svc.cfg.Log, "expire record locks")
	var pass sweepPass
	var orphans store.ShareScan
	for round := 0; ; round++ {
		delay.Sleep(ctx, SweepEvery)
		if ctx.Err() != nil {
			return
		}
		svc.dropUnused(idleAfter)
		err := svc.sweepPage(ctx, &pass)
		if round%orphanRounds == 0 && err == nil {
			orphans, err = svc.db.ScanShares(ctx, orphans.Next, partitionsPerCall)
			err = cmp.Or(err, svc.sweepFound(ctx, orphans, svc.cfg.Brokers.Maintains))
		}
		if err != nil && ctx.Err() == nil {
			logError(err)
		}
	}
}

// sweepPass is the progress of a pass over the states in the queues' first partitions.
type sweepPass struct {
	partitions []int64
	after      store.ShareKey // within partitions; zero once they are done
	next       store.PassCursor
}

func (svc *Service) sweepPage(ctx context.Context, p *sweepPass) (err error) {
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

// VisitBlock is the task of expiring locks in large queues.
func (svc *Service) VisitBlock(ctx context.Context, b store.Block) (o blocks.Outcome, err error) {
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

// sweepFound sweeps the states of a scan in the partitions that take accepts.
func (svc *Service) sweepFound(ctx context.Context, scan store.ShareScan, take func(partition int64) bool) (err error) {
	if len(scan.Crowded) > 0 {
		var movable bool
		movable, err = svc.db.RaiseFeatureLevel(ctx, store.FeatureJobQueues)
		if movable {
			scan.Due = append(scan.Due, scan.Crowded...)
		}
	}
	for _, key := range scan.Due {
		if take(key.Partition) {
			err = cmp.Or(err, svc.sweep(ctx, key))
			log := svc.Invalidate(key)
			if log != nil {
				svc.cfg.OnReleased(key.Group, log) // a key or the lock limit may have stopped its pops
			}
		}
	}
	return err
}

func (svc *Service) sweep(ctx context.Context, key store.ShareKey) error {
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
