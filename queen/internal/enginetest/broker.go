package enginetest

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	"queenmq/dedup"
	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/groups"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Open opens an engine on db and closes it after the test. Its only periodic task is the heartbeat; see
// [Broker.RunTask] and [Broker.StartTasks].
func Open(t testing.TB, db *store.DB, change ...func(*queen.Config)) *Broker {
	t.Helper()
	cfg := queen.Config{
		DB: db, Broker: queentype.BrokerConfig{ID: -1, Host: "127.0.0.1", Port: 9092, Version: "test"},
		ManualTasks: true, CatalogEvery: 20 * time.Millisecond, StorageBytesMax: queen.StorageUnlimited,
		// A machine that runs many tests at once may be slow; no test waits for these.
		WriteTimeout: time.Hour, CallTimeout: 5 * time.Minute,
	}
	for _, f := range change {
		f(&cfg)
	}
	e, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		if err := e.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return e
}

// ContextWithTimeout returns a context that keeps a failing test from waiting forever.
func ContextWithTimeout() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), 2*time.Minute)
}

// ErrorOf returns only the error of a call with two results.
func ErrorOf[T any](_ T, err error) error { return err }

// Broker is an engine together with the services behind it.
type Broker struct {
	*queen.Engine

	DB             *store.DB
	Brokers        *cluster.Registry
	Health         *health.Watch
	Catalog        *catalog.Catalog
	LogCache       *reader.Cache
	waiters        *reader.Waiters
	DedupCache     *dedup.Cache
	ResponseBudget *reader.ResponseBudget
	ReadySet       *delivery.ReadySet
	Reader         *reader.Reader
	Writer         *writer.Writer
	OffsetsTopic   *groups.OffsetsTopic
	Lag            *groups.LagCounter
	Delivery       *delivery.Leases
	Scheduler      *timer.Scheduler
	Outbox         *outbox.Service
	DLQ            *jobs.DeadLetterQueue
	Receipts       *jobs.Receipts
	Retention      *maintenance.Retention
	Checkpoints    *maintenance.Checkpoints
	Blocks         *maintenance.Blocks
	StorageLimit   *storagelimit.Guard
	Shares         *share.RecordLocks
	Trimmer        *maintenance.Trimmer
	Compactor      *maintenance.Compactor
	Merger         *maintenance.Merger
	Objects        *objectstore.Service
}

// Start is queen.Open for tests that need the services. The caller closes the broker.
func Start(ctx context.Context, cfg queen.Config) (*Broker, error) {
	e, err := queen.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Broker{
		Engine:         e,
		DB:             service[store.DB](e),
		Brokers:        service[cluster.Registry](e),
		Health:         service[health.Watch](e),
		Catalog:        service[catalog.Catalog](e),
		LogCache:       service[reader.Cache](e),
		waiters:        service[reader.Waiters](e),
		DedupCache:     service[dedup.Cache](e),
		ResponseBudget: service[reader.ResponseBudget](e),
		ReadySet:       service[delivery.ReadySet](e),
		Reader:         service[reader.Reader](e),
		Writer:         service[writer.Writer](e),
		OffsetsTopic:   service[groups.OffsetsTopic](e),
		Lag:            service[groups.LagCounter](e),
		Delivery:       service[delivery.Leases](e),
		Scheduler:      service[timer.Scheduler](e),
		Outbox:         service[outbox.Service](e),
		DLQ:            service[jobs.DeadLetterQueue](e),
		Receipts:       service[jobs.Receipts](e),
		Retention:      service[maintenance.Retention](e),
		Checkpoints:    service[maintenance.Checkpoints](e),
		Blocks:         service[maintenance.Blocks](e),
		StorageLimit:   service[storagelimit.Guard](e),
		Shares:         service[share.RecordLocks](e),
		Trimmer:        service[maintenance.Trimmer](e),
		Compactor:      service[maintenance.Compactor](e),
		Merger:         service[maintenance.Merger](e),
		Objects:        service[objectstore.Service](e),
	}, nil
}

// RunTask runs one round of each named task, in order. The names are those of the metric queen_task_failures_total.
func (b *Broker) RunTask(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := b.Background.RunRound(t.Context(), name); err != nil {
			t.Fatalf("task %s: %v", name, err)
		}
	}
}

// StartTasks lets the named tasks repeat from now on, as they do in production. It returns b.
func (b *Broker) StartTasks(names ...string) *Broker {
	b.Background.Start(names...)
	return b
}

// VisitBlocks runs the background tasks that are due in the blocks of large queues.
func (b *Broker) VisitBlocks(ctx context.Context) error {
	return b.Blocks.RunOnce(ctx,
		maintenance.BlockTask{Name: store.TaskRetention, Every: time.Hour, Visit: b.Retention.VisitBlock},
		maintenance.BlockTask{Name: store.TaskMerge, Every: time.Hour, Visit: b.Merger.VisitBlock},
		maintenance.BlockTask{Name: store.TaskShare, Every: time.Hour, Visit: b.Shares.VisitBlock},
		maintenance.BlockTask{Name: store.TaskCount, Every: time.Hour, Visit: b.Lag.VisitBlock})
}

// service returns the engine's field of type *T. It uses reflection so that
// Engine needs no exported accessors for tests.
func service[T any](e *queen.Engine) *T {
	v := reflect.ValueOf(e.Services).Elem()
	for i := range v.NumField() {
		if f := v.Field(i); f.Type() == reflect.TypeFor[*T]() {
			return (*T)(f.UnsafePointer())
		}
	}
	panic(fmt.Sprintf("queen.Services has no field of type %v", reflect.TypeFor[*T]()))
}
