package jobs

import (
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/store"
)

// DeadLetterConfig configures a DeadLetterQueue.
type DeadLetterConfig struct {
	DB      *store.DB          // runs the SQL calls
	Retrier *dbcall.Retrier    // retries calls whose outcome is unknown
	Catalog *catalog.Catalog   // resolves queues and partitions
	Shares  *share.RecordLocks // caches the state of unordered groups and share groups

	// OnReplay reports that a group has messages available in a partition again.
	OnReplay func(group string, p *catalog.Partition)

	Responses *reader.ResponseBudget // limits the pages of a list or replay
}

// DeadLetterQueue manages dead letters.
type DeadLetterQueue struct {
	db        *store.DB
	retrier   *dbcall.Retrier
	catalog   *catalog.Catalog
	shares    *share.RecordLocks
	responses *reader.ResponseBudget
	onReplay  func(group string, p *catalog.Partition)
}

// NewDeadLetterQueue returns a DeadLetterQueue. It starts no goroutines.
func NewDeadLetterQueue(cfg DeadLetterConfig) *DeadLetterQueue {
	return &DeadLetterQueue{
		db:        cfg.DB,
		retrier:   cfg.Retrier,
		catalog:   cfg.Catalog,
		shares:    cfg.Shares,
		responses: cfg.Responses,
		onReplay:  cfg.OnReplay,
	}
}
