package httptxn

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Config holds the dependencies and limits of the service.
type Config struct {
	DB        *store.DB           // runs the transaction
	Retrier   *dbcall.Retrier     // retries while PostgreSQL is unavailable
	Catalog   *catalog.Catalog    // resolves queues and partitions
	Writer    *writer.Writer      // stages the pushes
	Delivery  *delivery.Leases    // resolves the acks
	Scheduler *timer.Scheduler    // notified of new timers
	Storage   *storagelimit.Guard // admits new values of keys

	CallTimeout time.Duration         // timeout of one SQL call
	Registry    prometheus.Registerer // receives the metrics; may be nil
}

// Transactor runs transactions. It is safe for concurrent use.
type Transactor struct {
	cfg       Config
	db        *store.DB
	retrier   *dbcall.Retrier
	catalog   *catalog.Catalog
	writer    *writer.Writer
	delivery  *delivery.Leases
	scheduler *timer.Scheduler

	metrics *metrics
}

// New returns a Transactor.
func New(cfg Config) *Transactor {
	return &Transactor{
		cfg:       cfg,
		db:        cfg.DB,
		retrier:   cfg.Retrier,
		catalog:   cfg.Catalog,
		writer:    cfg.Writer,
		delivery:  cfg.Delivery,
		scheduler: cfg.Scheduler,
		metrics:   newMetrics(cfg.Registry),
	}
}

type metrics struct {
	transactions prometheus.Counter
	rollbacks    *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		transactions: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_transactions_total", Help: "Transactions committed through the HTTP API.",
		}),
		rollbacks: promauto.With(r).NewCounterVec(prometheus.CounterOpts{
			Name: "queen_transactions_rolled_back_total", Help: "Transactions rolled back, by reason.",
		}, []string{"reason"}),
	}
}
