package kafkatxn

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/groups"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Config configures a TxnCoordinator. Only Registry is optional.
type Config struct {
	DB      *store.DB
	Log     *slog.Logger
	Retrier *dbcall.Retrier
	Catalog *catalog.Catalog
	Writer  *writer.Writer
	Offsets *groups.OffsetStore
	OnMove  func(group string, p *catalog.Partition) // called after a commit changed a group's offset
	// OnUncachedWrite reports a marker in a partition that this broker does not have in memory.
	OnUncachedWrite func(queue, partition int64)

	TimeoutMax time.Duration // the longest timeout a producer may request
	IDExpiry   time.Duration // how long an unused transactional id is kept
	Registry   prometheus.Registerer
}

// TxnCoordinator coordinates transactions. It is safe for concurrent use.
type TxnCoordinator struct {
	cfg     Config
	db      *store.DB
	metrics *metrics
	endings *groupcommit.Queue[*ending]
}

// New returns a TxnCoordinator. It starts no goroutines.
func New(cfg Config) *TxnCoordinator {
	svc := &TxnCoordinator{cfg: cfg, db: cfg.DB, metrics: newMetrics(cfg.Registry)}
	svc.endings = groupcommit.New(svc.commitShared)
	return svc
}

func txnRef(p queentype.TxnProducer) store.TxnRef {
	return store.TxnRef{ID: p.TransactionalID, Producer: store.ProducerEpoch(p.Producer)}
}

// find reads a transactional id, or returns ErrUnknownTransactionalID.
func (svc *TxnCoordinator) find(ctx context.Context, id string) (store.TxnRow, error) {
	row, err := svc.db.FindTxn(ctx, id)
	if errors.Is(err, store.ErrNotFound) {
		return row, dbcall.TxnError(store.TxnUnknownID, store.TxnRef{ID: id})
	}
	return row, dbcall.Wrap("find transaction", err)
}

// outcome is how a transaction ended, as a metric label.
type outcome string

const (
	committed outcome = "commit"
	aborted   outcome = "abort"
	timedOut  outcome = "timeout"
	fenced    outcome = "fenced"
)

type metrics struct {
	open, oldest prometheus.Gauge
	ended        *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) *metrics {
	m := &metrics{
		open: promauto.With(r).NewGauge(prometheus.GaugeOpts{
			Name: "queen_kafka_transactions_open", Help: "Open Kafka transactions in the cluster.",
		}),
		oldest: promauto.With(r).NewGauge(prometheus.GaugeOpts{
			Name: "queen_kafka_transaction_oldest_seconds", Help: "Age of the oldest open Kafka transaction in the cluster, or 0.",
		}),
		ended: promauto.With(r).NewCounterVec(prometheus.CounterOpts{
			Name: "queen_kafka_transactions_total", Help: "Kafka transactions ended by this broker, by outcome: commit, abort, timeout or fenced.",
		}, []string{"outcome"}),
	}
	for _, o := range []outcome{committed, aborted, timedOut, fenced} {
		m.ended.WithLabelValues(string(o))
	}
	return m
}
