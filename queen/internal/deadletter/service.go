package deadletter

import (
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/store"
)

// Config configures a Service.
type Config struct {
	DB           *store.DB        // runs the SQL calls
	Retrier      *dbcall.Retrier  // retries calls whose outcome is unknown
	Catalog      *catalog.Catalog // resolves queues and partitions
	KeyValues    *kv.Service      // expires replay markers
	Transactions *httptxn.Service // commits a replayed message with its marker
	Shares       *share.Service   // replays to one group

	Responses *reader.ResponseBudget // limits the pages of a list or replay
}

// Service manages dead letters.
type Service struct {
	db           *store.DB
	retrier      *dbcall.Retrier
	catalog      *catalog.Catalog
	keyValues    *kv.Service
	transactions *httptxn.Service
	shares       *share.Service
	responses    *reader.ResponseBudget
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) *Service {
	return &Service{
		db:           cfg.DB,
		retrier:      cfg.Retrier,
		catalog:      cfg.Catalog,
		keyValues:    cfg.KeyValues,
		transactions: cfg.Transactions,
		shares:       cfg.Shares,
		responses:    cfg.Responses,
	}
}
