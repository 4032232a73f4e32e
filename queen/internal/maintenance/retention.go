package maintenance

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

// RetentionConfig configures a Retention.
type RetentionConfig struct {
	DB       *store.DB        // runs the SQL calls
	Catalog  *catalog.Catalog // resolves queues and partitions
	LogCache *reader.Cache    // is invalidated when records are removed
	Registry prometheus.Registerer
	OnPurge  func(*catalog.Partition)     // reports a partition whose log start a user has raised
	OnCheck  func([]store.RetentionCheck) // reports what a check has found

	RetentionEvery time.Duration // is the pause between rounds
}

// Retention deletes expired data and the remains of deleted queues.
type Retention struct {
	cfg      RetentionConfig
	db       *store.DB
	catalog  *catalog.Catalog
	logCache *reader.Cache

	deletedPartitions prometheus.Counter

	pass     store.PassCursor // owned by the task
	index    indexExpiry
	sweeping atomic.Bool // the last round left expired ids or rows of a deleted queue, so the next follows at once
}

// NewRetention returns a Retention. It starts no goroutines.
func NewRetention(cfg RetentionConfig) *Retention {
	return &Retention{
		cfg:      cfg,
		db:       cfg.DB,
		catalog:  cfg.Catalog,
		logCache: cfg.LogCache,
		deletedPartitions: promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{
			Name: "queen_deleted_partitions_total", Help: "Idle partitions that this broker has deleted.",
		}),
	}
}

// Limits that keep each retention step a short autocommit call.
const (
	retentionPartitionsMax = 1000 // partitions checked per query
	retentionRoundMax      = 2000 // partitions checked per round
	retentionRowsMax       = 500  // rows deleted per call
	sweepRowsMax           = 1000 // rows of deleted queues removed per call
	sweepCallsMax          = 20   // such calls per round
	// purgeBytesMax limits the bytes deleted per call, so that large segments cannot cause a
	// statement timeout. A deletion can write as much WAL as it frees, which must fit on a full disk.
	purgeBytesMax = 4 << 20

	idIndexSecondsMin  = 900 // minimum lifetime of the id index, which acks need
	callSeconds        = 900 // how long results are kept for retried calls
	keyRescanRounds    = 60  // rounds between rescans for expired keys skipped while locked
	replayedLettersMax = 100 // dead letters per step; each may free a segment
)

// Task deletes expired segments, ids, call results, leases, replayed dead letters and keys,
// and the data of deleted queues. Every broker runs it; concurrent rounds are safe.
func (svc *Retention) Task() task.Task {
	var calls, leases, keys time.Time // where each purge resumes
	rounds := 0
	round := func(ctx context.Context) error {
		err := svc.RetainOnce(ctx)
		err = cmp.Or(err, dbcall.RepeatStep(ctx, func() (more bool, err error) {
			var n int
			n, calls, err = svc.db.PurgeCalls(ctx, calls, callSeconds, retentionRowsMax)
			return n >= retentionRowsMax, err
		}), dbcall.RepeatStep(ctx, func() (more bool, err error) {
			var n int
			n, leases, err = svc.db.PurgeLeases(ctx, leases, callSeconds, retentionRowsMax)
			return n >= retentionRowsMax, err
		}), dbcall.RepeatStep(ctx, func() (more bool, err error) {
			n, err := svc.db.PurgeReplayed(ctx, replayedLettersMax)
			return n == replayedLettersMax, err
		}))
		if rounds%keyRescanRounds == 0 {
			keys = time.Time{}
		}
		rounds++
		return cmp.Or(err, dbcall.RepeatStep(ctx, func() (more bool, err error) {
			var n int
			n, keys, err = svc.db.PurgeKV(ctx, keys, retentionRowsMax)
			return n >= retentionRowsMax, err
		}))
	}
	midPass := func() bool { return svc.pass != store.PassCursor{} }
	return task.Task{Name: "retention", Every: svc.cfg.RetentionEvery, Round: round, Pause: svc.pause, MidPass: midPass}
}

func (svc *Retention) pause() time.Duration {
	if svc.sweeping.Load() {
		return 0
	}
	return svc.cfg.RetentionEvery
}

// RetainOnce runs one round over a limited number of the queues' first partitions, resuming where
// the last round ended. A round's cost is therefore bounded, and with more queues each is checked less
// often. VisitBlock serves the other partitions. It continues past a failed partition and returns the
// first error.
func (svc *Retention) RetainOnce(ctx context.Context) error {
	var failed error
	for checked := 0; checked < retentionRoundMax && ctx.Err() == nil; checked += retentionPartitionsMax {
		partitions, next, err := svc.db.FirstPartitions(ctx, svc.pass, retentionPartitionsMax, false)
		if err != nil {
			failed = cmp.Or(failed, task.BackOff(err))
			break
		}
		_, err = svc.expire(ctx, partitions)
		svc.pass, failed = next, cmp.Or(failed, err)
		if next == (store.PassCursor{}) {
			break
		}
	}
	more, err := svc.sweep(ctx)
	moreIDs, indexErr := svc.expireIndex(ctx)
	svc.sweeping.Store(more || moreIDs)
	return cmp.Or(failed, err, indexErr)
}

// sweep removes some rows of deleted queues. Removing a large queue takes minutes, for which the
// retention of other queues must not stop.
func (svc *Retention) sweep(ctx context.Context) (more bool, err error) {
	for calls := 0; calls < sweepCallsMax && ctx.Err() == nil; calls++ {
		if done, err := svc.db.SweepDeleted(ctx, sweepRowsMax, purgeBytesMax); err != nil || done {
			return false, err
		}
	}
	return true, nil
}
