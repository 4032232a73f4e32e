package queen

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"queenmq/dedup"
	"queenmq/queen/internal/blocks"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/checkpoint"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/deadletter"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/forward"
	"queenmq/queen/internal/groupconfig"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/healthwatch"
	"queenmq/queen/internal/hints"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/internal/kafkatxn"
	"queenmq/queen/internal/keycheck"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/lag"
	"queenmq/queen/internal/logcache"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/merge"
	"queenmq/queen/internal/mirror"
	"queenmq/queen/internal/monitor"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/offsets"
	"queenmq/queen/internal/offsetstopic"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/receipt"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/workercheck"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Engine is one broker. It builds the services in Open and delegates each method
// to one of them. It is safe for concurrent use.
type Engine struct {
	db  *store.DB
	log *slog.Logger

	health         *healthwatch.Watch
	retrier        *dbcall.Retrier
	brokers        *cluster.Registry
	catalog        *catalog.Catalog
	admin          *catalog.Admin
	logCache       *logcache.Cache
	waiters        *logcache.Waiters
	dedupCache     *dedup.Cache
	responseBudget *reader.ResponseBudget
	readySet       *delivery.ReadySet
	reader         *reader.Reader
	hints          *hints.Service
	writer         *writer.Writer
	groupConfigs   *groupconfig.Service
	groupOffsets   *offsets.Service
	offsetsTopic   *offsetstopic.Service
	lag            *lag.Service
	monitor        *monitor.Service
	delivery       *delivery.Service
	shares         *share.Service
	keyValues      *kv.Service
	scheduler      *timer.Service
	outbox         *outbox.Service
	mirrors        *mirror.Service
	transactions   *httptxn.Service
	kafkaTxns      *kafkatxn.Service
	dlq            *deadletter.Service
	jobs           *jobs.Service
	receipts       *receipt.Service
	retention      *maintenance.Retention
	checkpoints    *checkpoint.Service
	blocks         *blocks.Service
	storageLimit   *storagelimit.Guard
	trimmer        *maintenance.Trimmer
	compactor      *maintenance.Compactor
	merger         *merge.Merger
	objects        *objectstore.Service // nil without an object store
	forwarding
	keyChecking
	workerChecking

	epochMu sync.Mutex
	epoch   int32 // guarded by epochMu: the database epoch that the caches belong to

	stopping chan struct{} // closed by Interrupt
	stopOnce sync.Once

	ctx    context.Context // ends with Close; the parent of background work only
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
}

type (
	forwarding     = forward.Holder
	keyChecking    = keycheck.Holder
	workerChecking = workercheck.Holder
)

// Close flushes accepted writes until ctx ends, then stops the engine. Stop the
// listeners first.
func (e *Engine) Close(ctx context.Context) error {
	e.Interrupt()
	err := e.writer.Close(ctx)
	e.health.Observe(func(f *health.Facts) { f.Stopping, f.Resigned = true, true })
	e.cancel(ErrClosing)
	e.wg.Wait()
	e.dedupCache.Close()
	return errors.Join(err, e.brokers.Resign(ctx))
}

// Interrupt ends all waiting reads at once, so that listeners can shut down. Writes are retried for only
// Config.WriteTimeout more, or 10 s by default. A batch with neither a producer id nor AppendItem.Halt keeps its deadline.
func (e *Engine) Interrupt() {
	e.stopOnce.Do(func() { close(e.stopping) })
	e.retrier.Stop()
}
