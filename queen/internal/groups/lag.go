package groups

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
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

// IdleGroups reports the groups that have stopped reading and keep completed messages from being
// deleted. If the search is slow it returns the previous report, which must not be modified.
func (svc *LagCounter) IdleGroups(ctx context.Context) (store.IdleGroups, error) {
	t, err := svc.idle.get(ctx, svc, func(ctx context.Context) (store.IdleGroups, error) {
		ctx, cancel := context.WithTimeout(ctx, idleTimeoutCalls*svc.cfg.CallTimeout)
		defer cancel()
		found, err := svc.db.IdleGroups(ctx, store.IdleAfter, nil)
		return found, dbcall.Wrap("find idle groups", err)
	})
	if err != nil {
		return store.IdleGroups{}, err
	}
	return t.result, nil
}

// idleTimeoutCalls is the timeout of a search, in timeouts of one SQL call.
const idleTimeoutCalls = 4
