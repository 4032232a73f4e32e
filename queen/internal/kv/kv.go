package kv

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// responseBytesMax limits the value bytes in one response. The rest is truncated.
const responseBytesMax = 8 << 20

// KV runs the operations atomically and in order. A read-only call sees one snapshot. A
// key that has expired by the database's clock is absent.
func (svc *Store) KV(ctx context.Context, ops []queentype.KVOp) (queentype.KVAnswer, error) {
	write, err := Validate(ops)
	if err != nil {
		return queentype.KVAnswer{}, err
	}
	if !write {
		return svc.read(ctx, ops)
	}
	call, spans, err := ToStore(ops)
	if err == nil && slices.ContainsFunc(ops, func(o queentype.KVOp) bool { return !o.IgnoreStorageLimit }) {
		err = Admit(ctx, svc.cfg.Storage, call)
	}
	if err != nil {
		return queentype.KVAnswer{}, err
	}
	id := uuid.Must(uuid.NewV7())
	var a store.KVAnswer
	err = svc.retrier.UntilAvailable(ctx, "keys and values", func(ctx context.Context, again bool) (err error) {
		a, err = svc.db.KV(ctx, id, again, call)
		return err
	})
	if err != nil {
		return queentype.KVAnswer{}, err
	}
	return FromStore(ops, spans, a), nil
}

// Admit asks the storage limit for the values of a call. A call that only reads and deletes always passes.
func Admit(ctx context.Context, storage *storagelimit.Guard, call []store.KVOp) error {
	const rowBytes = 128
	bytes := 0
	for i := range call {
		if o := &call[i]; o.Op == "put" || o.Op == "incr" {
			bytes += rowBytes + len(o.NS) + len(o.Key) + len(o.Value)
		}
	}
	if bytes == 0 {
		return nil
	}
	return storage.Admit(ctx, storagelimit.KeyValues, bytes, nil)
}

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
