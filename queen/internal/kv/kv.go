package kv

import (
	"context"
	"math"

	"github.com/google/uuid"

	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of the key-value store. A call that exceeds a limit is rejected, except that page
// sizes are capped at PageMax.
const (
	OpsMax           = 256       // operations of a call, each key of a getMany counted
	ValueBytesMax    = 256 << 10 // JSON text
	PageDefault      = 100
	PageMax          = 1000
	TTLMax           = math.MaxInt32 // seconds
	DigitsMax        = 38            // characters of an incr number, including point and sign
	responseBytesMax = 8 << 20       // value bytes in one response; the rest is truncated
)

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
	if err == nil {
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
