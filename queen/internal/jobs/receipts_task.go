package jobs

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/task"
	"queenmq/store"
)

const (
	purgeEvery = 10 * time.Second
	purgeRows  = 5000 // in one commit
)

// ReceiptsConfig holds the dependencies of the service.
type ReceiptsConfig struct {
	DB          *store.DB
	Jobs        *Control
	Active      func() bool           // reports whether this broker should do the work
	CallTimeout time.Duration         // limits one SQL call
	Registry    prometheus.Registerer // may be nil
}

// Receipts sweeps and purges receipts.
type Receipts struct {
	cfg       ReceiptsConfig
	completed prometheus.Counter
}

// NewReceipts returns the service Receipts. It starts no goroutines.
func NewReceipts(cfg ReceiptsConfig) *Receipts {
	return &Receipts{cfg: cfg, completed: promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{
		Name: "queen_jobs_completed_without_ack_total", Help: "Jobs that this broker finished because a transaction had completed them, and no ack followed within a second.",
	})}
}

// Tasks returns the sweep, and the purges of receipts and of results.
func (svc *Receipts) Tasks() []task.Task {
	s, p := &sweep{Receipts: svc}, &purge{Receipts: svc}
	return []task.Task{
		{Name: "receipts", Every: sweepEvery, Round: s.round},
		{Name: "old_receipts", Every: purgeEvery, Round: p.round},
		{Name: "old_results", Every: purgeEvery, Round: svc.purgeResults},
	}
}

// call runs query within the timeout of one call.
func call[T any](ctx context.Context, svc *Receipts, query func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	return query(ctx)
}

// rescan schedules the scans that start at the beginning of an index. They find the rows that a restore has copied in, or that
// a change of the clock has put behind a cursor. Beside an old snapshot they pass many dead rows, so they take at most
// a thousandth of the time.
type rescan struct{ next time.Time }

func (r *rescan) due() bool { return !time.Now().Before(r.next) }

func (r *rescan) ran(began time.Time) { r.next = began.Add(max(time.Minute, 1000*time.Since(began))) }

// purge deletes old receipts.
type purge struct {
	*Receipts
	from time.Time // the receipts that were settled earlier are deleted
	full rescan
}

func (p *purge) round(ctx context.Context) error {
	for p.cfg.Active() {
		from, began, full := p.from, time.Now(), p.full.due()
		if full {
			from = time.Time{}
		}
		purged, err := call(ctx, p.Receipts, func(ctx context.Context) (store.PurgedReceipts, error) {
			return p.cfg.DB.PurgeReceipts(ctx, from, purgeRows)
		})
		if full {
			p.full.ran(began)
		}
		if err != nil {
			return task.BackOff(err)
		}
		if purged.Deleted > 0 {
			p.from = purged.Upto
		}
		if purged.Deleted < purgeRows {
			break
		}
	}
	return nil
}
