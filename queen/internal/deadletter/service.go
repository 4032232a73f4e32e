package deadletter

import (
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/store"
)

// Config configures a Service.
type Config struct {
	DB      *store.DB        // runs the SQL calls
	Retrier *dbcall.Retrier  // retries calls whose outcome is unknown
	Catalog *catalog.Catalog // resolves queues and partitions
	Shares  *share.Service   // caches the state of unordered groups and share groups

	// OnReplay reports that a group has messages available in a partition again.
	OnReplay func(group string, p *catalog.Partition)

	Responses *reader.ResponseBudget // limits the pages of a list or replay
}

// Service manages dead letters.
type Service struct {
	db        *store.DB
	retrier   *dbcall.Retrier
	catalog   *catalog.Catalog
	shares    *share.Service
	responses *reader.ResponseBudget
	onReplay  func(group string, p *catalog.Partition)
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) *Service {
	return &Service{
		db:        cfg.DB,
		retrier:   cfg.Retrier,
		catalog:   cfg.Catalog,
		shares:    cfg.Shares,
		responses: cfg.Responses,
		onReplay:  cfg.OnReplay,
	}
}
