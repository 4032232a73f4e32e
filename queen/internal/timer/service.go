package timer

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/access"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Config holds the dependencies and limits of the service.
type Config struct {
	DB      *store.DB           // holds the timers
	Log     *slog.Logger        // receives firing failures
	Retrier *dbcall.Retrier     // retries while PostgreSQL is unavailable
	Catalog *catalog.Catalog    // reloaded when queue options are stale
	Writer  *writer.Writer      // stages the messages
	Storage *storagelimit.Guard // admits new timers, and the occurrences of repeating ones

	Responses *reader.ResponseBudget // limits the pages of List

	CallTimeout time.Duration         // timeout for firing one batch
	Registry    prometheus.Registerer // receives the metrics; may be nil
}

// Scheduler schedules and fires timers. It is safe for concurrent use.
type Scheduler struct {
	cfg     Config
	db      *store.DB
	log     *slog.Logger
	retrier *dbcall.Retrier
	catalog *catalog.Catalog
	writer  *writer.Writer

	metrics   *metrics
	publisher *writer.Publisher
	isolated  isolatedQueues
	authors   access.Authors
	timerSet  chan struct{} // buffered: a timer is due soon
}

// New returns a Scheduler. It fires no timers until its task runs.
func New(cfg Config) *Scheduler {
	return &Scheduler{
		cfg:       cfg,
		db:        cfg.DB,
		log:       cfg.Log,
		retrier:   cfg.Retrier,
		catalog:   cfg.Catalog,
		writer:    cfg.Writer,
		metrics:   newMetrics(cfg.Registry),
		publisher: writer.NewPublisher(cfg.Writer, cfg.Catalog, cfg.CallTimeout),
		timerSet:  make(chan struct{}, 1),
	}
}

type metrics struct {
	timersFired   prometheus.Counter
	timersDropped prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		timersFired: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_timers_fired_total", Help: "Timers, and occurrences of repeating timers, that became messages at this broker.",
		}),
		timersDropped: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_timers_dropped_total", Help: "Timers that came due at this broker and stored nothing, because their id was a duplicate.",
		}),
	}
}
