package reader

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/store"
)

// Config holds the dependencies and limits of a Reader.
type Config struct {
	DB             *store.DB                // serves cache misses
	Log            *slog.Logger             // receives poll failures and corruption reports
	Brokers        *cluster.Registry        // tells whether other brokers may write
	Catalog        *catalog.Catalog         // resolves partitions
	LogCache       *Cache                   // holds recent segments
	Waiters        *Waiters                 // shared with the writer, which wakes them
	ResponseBudget *ResponseBudget          // limits the memory of responses
	Stopping       <-chan struct{}          // closed at shutdown to end all waits
	SyncEpoch      func()                   // invalidates caches if the database epoch changed
	OnWrite        func(*catalog.Partition) // called when a poll finds a write

	CallTimeout  time.Duration         // timeout of one poll
	PollMax      time.Duration         // poll interval when idle
	PollMin      time.Duration         // poll interval while other brokers write
	ReadBytesMax int                   // cap on a request's MaxBytes
	Registry     prometheus.Registerer // receives the metrics
	WatchFor     time.Duration         // how long a watch is trusted without renewal
}

// Reader reads partitions by offset. It is safe for concurrent use.
type Reader struct {
	cfg            Config
	db             *store.DB
	log            *slog.Logger
	brokers        *cluster.Registry
	catalog        *catalog.Catalog
	logCache       *Cache
	waiters        *Waiters
	responseBudget *ResponseBudget
	stopping       <-chan struct{}
	syncEpoch      func()
	onWrite        func(*catalog.Partition)

	Watches       *watchSet // the partitions that Run polls
	followed      followed
	requests      *pollRequests
	polled        atomic.Int64 // partitions and feeds, over all polls
	corruptionLog corruptionLog
	Metrics       *metrics // counts reads by source
}

// New returns a Reader. It notices other brokers' writes only while Run is running.
func New(cfg Config) *Reader {
	requests := &pollRequests{wake: make(chan struct{}, 1)}
	return &Reader{
		cfg:            cfg,
		db:             cfg.DB,
		log:            cfg.Log,
		brokers:        cfg.Brokers,
		catalog:        cfg.Catalog,
		logCache:       cfg.LogCache,
		waiters:        cfg.Waiters,
		responseBudget: cfg.ResponseBudget,
		stopping:       cfg.Stopping,
		syncEpoch:      cfg.SyncEpoch,
		onWrite:        cfg.OnWrite,
		Watches:        &watchSet{requests: requests, byQueue: map[int64]watchedQueue{}},
		requests:       requests,
		followed:       followed{queues: map[int64]*following{}},
		Metrics:        newMetrics(cfg.Registry),
	}
}

type metrics struct {
	tailReads  prometheus.Counter
	spillReads prometheus.Counter
	StoreReads prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		tailReads: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_tail_reads_total", Help: "Partition reads served from memory.",
		}),
		spillReads: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_spill_reads_total", Help: "Partition reads served from the disk cache.",
		}),
		StoreReads: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_store_reads_total", Help: "Partition reads served from the database.",
		}),
	}
}

// pollState is the reader's state for one partition.
type pollState struct {
	// waitedAt is when a fetch last waited on the partition. Times are Unix nanoseconds.
	waitedAt atomic.Int64
	// cacheReadAt is when a cache read last renewed the watch. queriedAt is when the
	// watermarks were last read from PostgreSQL.
	cacheReadAt, queriedAt atomic.Int64
	// listed says that the partition is in watchSet.byQueue, and due that it is in watchSet.due.
	listed atomic.Bool
	due    bool // guarded by watchSet.mu
	// announced is the log end at the last call of Reader.Announce.
	announced atomic.Int64
	// epochChecked is the result of the last check for a diverging reader.
	epochChecked atomic.Pointer[epochCheck]
}

func pollStateOf(p *catalog.Partition) *pollState { return catalog.Attached[pollState](&p.ReaderState) }
