package share

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/store"
)

const sweepEvery = time.Second

// Run expires locks and stores dead letters until ctx ends. Requests do the same for their
// own partitions, so it checks only a page of partitions each second.
func (svc *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { svc.Undos.Run(ctx) })
	logError := dbcall.ErrorLogger(svc.cfg.Log, "expire record locks")
	for after := (store.ShareKey{}); ; {
		delay.Sleep(ctx, sweepEvery)
		if ctx.Err() != nil {
			return
		}
		svc.dropIdle()
		scan, err := svc.db.ScanShares(ctx, after, partitionsPerCall)
		if len(scan.Crowded) > 0 && err == nil {
			var movable bool
			movable, err = svc.db.RaiseFeatureLevel(ctx, store.FeatureJobQueues)
			if movable {
				scan.Due = append(scan.Due, scan.Crowded...)
			}
		}
		for _, key := range scan.Due {
			if svc.cfg.Brokers.Maintains(key.Partition) {
				err = cmp.Or(err, svc.sweep(ctx, key))
				log := svc.Invalidate(key)
				if log != nil && slices.Contains(scan.Crowded, key) {
					svc.cfg.OnReleased(key.Group, log) // the lock limit may have stopped its pops
				}
			}
		}
		after = scan.Next
		if err != nil && ctx.Err() == nil {
			logError(err)
		}
	}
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
