package groups

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// LagCounterConfig configures a LagCounter.
type LagCounterConfig struct {
	Context context.Context  // ends when the engine closes
	DB      *store.DB        // runs the SQL calls
	Catalog *catalog.Catalog // resolves queues and partitions

	CallTimeout time.Duration // limits one SQL call
}

// LagCounter computes lag and depth reports.
type LagCounter struct {
	cfg     LagCounterConfig
	ctx     context.Context
	db      *store.DB
	catalog *catalog.Catalog

	steps     stepSizes // immutable, as is largeFrom
	largeFrom int
	counts    cachedResult[*queentype.Count]
	lagging   cachedResult[[]queentype.PartitionLag]
	idle      cachedResult[store.IdleGroups]
	refreshes chan func(context.Context) // refreshes for Run; one slot per report
}

// NewLagCounter returns a LagCounter. It starts no goroutines.
func NewLagCounter(cfg LagCounterConfig) *LagCounter {
	return &LagCounter{
		cfg:       cfg,
		ctx:       cfg.Context,
		db:        cfg.DB,
		catalog:   cfg.Catalog,
		steps:     stepSizes{initial: 2000, min: 100, max: 10_000},
		largeFrom: largeFrom,
		refreshes: make(chan func(context.Context), 3),
	}
}
