package queen

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/forward"
	"queenmq/queen/internal/groups"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/internal/kafkatxn"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/mirror"
	"queenmq/queen/internal/monitor"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/task"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Services holds the parts of an engine. It is for Queen's listeners, and may change in any release.
//
// A call such as Seek goes straight to the service that is embedded here. Services itself has only the
// methods that need several of them.
type Services struct {
	*cluster.Registry
	*catalog.Catalog
	*catalog.Admin
	*catalog.KeyPlacer
	*reader.Reader
	*writer.Writer
	*groups.ConfigStore
	*groups.OffsetStore
	*groups.OffsetsTopic
	*groups.LagCounter
	*monitor.Monitor
	*delivery.Leases
	*share.RecordLocks
	*kv.Store
	*timer.Scheduler
	*mirror.Target
	*httptxn.Transactor
	*kafkatxn.TxnCoordinator
	*jobs.DeadLetterQueue
	*jobs.Control
	*jobs.WorkerCheck
	*jobs.Sinks
	*maintenance.Retention

	// Router runs the pushes, pops and acks of HTTP clients at their queue's preferred broker.
	Router *forward.Router
	// Background runs the periodic tasks.
	Background *task.Runner

	db  *store.DB
	log *slog.Logger

	health         *health.Watch
	retrier        *dbcall.Retrier
	logCache       *reader.Cache
	waiters        *reader.Waiters
	dedupCache     *dedup.Cache
	responseBudget *reader.ResponseBudget
	readySet       *delivery.ReadySet
	hints          *reader.Notifier
	outbox         *outbox.Service
	receipts       *jobs.Receipts
	checkpoints    *maintenance.Checkpoints
	blocks         *maintenance.Blocks
	storageLimit   *storagelimit.Guard
	trimmer        *maintenance.Trimmer
	compactor      *maintenance.Compactor
	merger         *maintenance.Merger
	objects        *objectstore.Service // nil without an object store

	epochMu sync.Mutex
	epoch   int32 // guarded by epochMu: the database epoch that the caches belong to

	stopping chan struct{} // closed by Interrupt
	stopOnce sync.Once

	ctx    context.Context // ends with Close; the parent of background work only
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
}

// Close flushes accepted writes until ctx ends, then stops the engine. Stop the
// listeners first.
func (e *Services) Close(ctx context.Context) error {
	e.Interrupt()
	err := e.Writer.Close(ctx)
	e.health.Observe(func(f *health.Facts) { f.Stopping, f.Resigned = true, true })
	e.cancel(queentype.ErrClosing)
	e.wg.Wait()
	e.dedupCache.Close()
	return errors.Join(err, e.Registry.Resign(ctx))
}

// Interrupt ends all waiting reads at once, so that listeners can shut down. Writes are retried for only
// Config.WriteTimeout more, or 10 s by default. A batch with neither a producer id nor AppendItem.Halt keeps its deadline.
func (e *Services) Interrupt() {
	e.stopOnce.Do(func() { close(e.stopping) })
	e.retrier.Stop()
}

// FindID reports whether a queue has a transaction id, where, and until when it is
// deduplicated. A producer that got no response should retry instead of calling FindID,
// because its first attempt may still be in flight.
func (e *Services) FindID(ctx context.Context, q queentype.IDQuery) (queentype.IDSearch, error) {
	if err := e.outbox.AwaitID(ctx, q.Queue, q.ID); err != nil {
		return queentype.IDSearch{}, err
	}
	rejection, err := e.outbox.Rejection(ctx, q.Queue, q.ID)
	if err != nil {
		return queentype.IDSearch{}, err
	}
	found, err := e.Reader.FindID(ctx, q)
	if err != nil && rejection != "" {
		return queentype.IDSearch{}, fmt.Errorf("%w; %s", err, rejection)
	}
	found.Rejection = rejection
	return found, err
}

// Read returns one result per item, in order. It waits until MinBytes are available, an
// item fails, MaxWait passes or ctx is done. The caller must release every result.
func (e *Services) Read(ctx context.Context, r queentype.ReadRequest) ([]queentype.ReadAnswer, error) {
	e.OffsetsTopic.BeforeRead(ctx, &r)
	return e.Reader.Read(ctx, r)
}

// Offsets is Reader.Offsets, with a current copy of the offsets in __consumer_offsets.
func (e *Services) Offsets(ctx context.Context, queries []queentype.OffsetQuery) ([]queentype.OffsetAnswer, error) {
	e.OffsetsTopic.BeforeLookup(ctx, queries)
	return e.Reader.Offsets(ctx, queries)
}

// AddPartitions grows a Kafka topic to count partitions. With validate it is a dry run. It
// returns ErrInvalidPartitions if count is not an increase, and ErrInvalidRequest for an
// HTTP queue, whose partitions are created on first use.
func (e *Services) AddPartitions(ctx context.Context, name string, count int, validate bool) (queentype.Queue, error) {
	q, err := e.Admin.AddPartitions(ctx, name, count, validate)
	if err != nil || validate {
		return q, err
	}
	if warning := e.KeyPlacer.KeyDependents(ctx, q.ID).GrowthWarning(name); warning != "" {
		e.log.Warn("added partitions move the keys of a topic", "queue", name, "partitions", count, "detail", warning)
	}
	return q, nil
}

// AwaitStandby returns once PostgreSQL's synchronous standby, if there is one, has every
// commit that was visible before the call. Reads can see commits that are not replicated
// yet, so call it before responding to a write with "already done" or "not found" from a
// read alone. The Engine's own write methods do so themselves.
func (e *Services) AwaitStandby(ctx context.Context) error {
	return e.retrier.AwaitStandby(ctx)
}

// ObjectStore returns the status of the object store from memory, or nil if there is none.
func (e *Services) ObjectStore() *objectstore.Status {
	if e.objects == nil {
		return nil
	}
	return new(e.objects.Status())
}
