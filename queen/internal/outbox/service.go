package outbox

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Config holds the dependencies and limits of the service.
type Config struct {
	DB      *store.DB
	Log     *slog.Logger
	Catalog *catalog.Catalog
	Writer  *writer.Writer
	Active  func() bool // reports whether this broker should poll

	BatchBytesMax int                   // bytes per batch, and therefore per segment
	PartitionsMax int                   // partitions per SQL call
	CallTimeout   time.Duration         // limits one SQL call
	Registry      prometheus.Registerer // may be nil
}

// Service drains the outbox.
type Service struct {
	cfg       Config
	publisher *writer.Publisher
	published prometheus.Counter

	// The poll and the listener share these.
	wake          chan struct{} // capacity 1: ends the poll's pause
	notifications atomic.Int64  // since the last poll
	used, busy    atomic.Bool   // as in store.OutboxBatch and pace
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) *Service {
	return &Service{
		cfg:       cfg,
		wake:      make(chan struct{}, 1),
		publisher: writer.NewPublisher(cfg.Writer, cfg.Catalog, cfg.CallTimeout),
		published: promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{
			Name: "queen_outbox_published_total", Help: "Messages pushed from SQL that this broker appended, without duplicates.",
		}),
	}
}
