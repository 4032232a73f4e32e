package share

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groups"
	"queenmq/queen/internal/reader"
	"queenmq/store"
)

// Config holds the dependencies of the service RecordLocks.
type Config struct {
	DB             *store.DB
	Log            *slog.Logger
	Retrier        *dbcall.Retrier
	Brokers        *cluster.Registry
	Catalog        *catalog.Catalog
	Reader         *reader.Reader
	Waiters        *reader.Waiters
	ResponseBudget *reader.ResponseBudget
	GroupConfigs   *groups.ConfigStore
	Offsets        *groups.OffsetStore
	OnReleased     func(group string, p *catalog.Partition) // reports messages that an unordered group can pop again
	OnConsume      func(*catalog.Partition)                 // reports that records were acquired or acknowledged
	Stopping       <-chan struct{}                          // closed at shutdown to end all waits
	Registry       prometheus.Registerer
}

// RecordLocks acquires and acknowledges records. It is safe for concurrent use.
type RecordLocks struct {
	cfg     Config
	db      *store.DB
	metrics *metrics

	// Undos undoes deliveries that were granted but never sent. Package delivery uses it for ordered groups too.
	// The engine runs the queue.
	Undos *dbcall.UndoQueue

	readAheadBytes atomic.Int64 // the total size of all partitions' read-ahead caches

	mu         sync.Mutex
	partitions map[partitionKey]*partition // guarded by mu
	groups     map[groupKey]*group         // guarded by mu
}

// New returns the service RecordLocks. It starts no goroutines.
func New(cfg Config) *RecordLocks {
	svc := &RecordLocks{cfg: cfg, db: cfg.DB, partitions: map[partitionKey]*partition{}, groups: map[groupKey]*group{}}
	svc.Undos = dbcall.NewUndoQueue(cfg.Log, cfg.Retrier.CallTimeout)
	svc.metrics = newMetrics(cfg.Registry, &svc.readAheadBytes)
	return svc
}
