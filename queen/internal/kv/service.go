package kv

import (
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/storagelimit"
	"queenmq/store"
)

// Config holds the dependencies and limits of the service.
type Config struct {
	DB      *store.DB           // holds the keys
	Retrier *dbcall.Retrier     // retries writes while PostgreSQL is unavailable
	Storage *storagelimit.Guard // admits new values

	Responses *reader.ResponseBudget // limits the pages of a call

	CallTimeout time.Duration // timeout of a read
}

// Store reads and writes keys. It is safe for concurrent use.
type Store struct {
	cfg     Config
	db      *store.DB
	retrier *dbcall.Retrier
}

// New returns a Store.
func New(cfg Config) *Store {
	return &Store{
		cfg:     cfg,
		db:      cfg.DB,
		retrier: cfg.Retrier,
	}
}
