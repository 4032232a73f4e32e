package queen

import (
	"context"

	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/model"
)

// KVOp is one key-value operation in the namespace NS. Its kind determines which fields
// apply.
//
//	type KVOp struct {
//		Op  KVKind
//		NS  string
//		Key string
//
//		Keys          []string // getMany
//		Prefix, After string   // getPrefix: keys that start with Prefix and sort after After
//		Limit         int      // getPrefix: maximum rows; 0 means PageDefault
//		KeysOnly      bool     // getPrefix
//
//		Value []byte // put, putIfAbsent: JSON text
//		// Expect is the version the key must have, or 0 if it must not exist. It is optional for
//		// put and delete, and required for check.
//		Expect *int64
//		// Exactly one of TTLSeconds and Forever sets the lifetime for put, putIfAbsent and incr.
//		// For incr it applies only to a new key.
//		TTLSeconds int64
//		Forever    bool
//		// Delta, Min and Max are the arguments of incr, as decimals without an exponent. Min and
//		// Max are optional.
//		Delta, Min, Max string
//		// Required rolls back the whole call or transaction if this operation does not apply.
//		Required bool
//	}
type KVOp = kv.Op

// KVKind is the type of a KVOp.
type KVKind = kv.Kind

// KVResult is the outcome of a KVOp and the key's state after it.
//
//	type KVResult struct {
//		// Applied reports that a write happened, a check passed or a get found its key.
//		Applied bool
//		// Reason explains why Applied is false: exists, absent, version, limit (incr would pass
//		// Min or Max), type (incr on a non-number) or rolled_back (a required operation failed).
//		Reason string
//		KVRow
//		// Truncated reports that rows or the value were omitted because the response is full.
//		Truncated bool
//		Rows      []KVRow  // getMany, getPrefix
//		Missing   []string // getMany: keys that do not exist
//		NextAfter string   // getPrefix, with Truncated: the After of the next page
//	}
type KVResult = kv.Result

// KVRow is a key and its value.
//
//	type KVRow struct {
//		Key       string
//		Value     []byte    // JSON text; nil if absent or not requested
//		Version   int64     // 0 if absent; versions are never reused
//		ExpiresAt time.Time // zero: never
//		UpdatedAt time.Time
//	}
type KVRow = kv.KVRow

// KVAnswer is the result of a call. Lost is -1 if the call committed, or else the index of
// the required operation that did not apply.
//
//	type KVAnswer struct {
//		Results []KVResult
//		Lost    int
//	}
type KVAnswer = kv.Response

// The limits and operations of the key-value store.
const (
	KVOpsMax        = kv.OpsMax        // operations of a call, each key of a getMany counted
	KVValueBytesMax = kv.ValueBytesMax // JSON text
	KVPageDefault   = kv.PageDefault
	KVPageMax       = kv.PageMax
	KVTTLMax        = kv.TTLMax    // seconds
	KVDigitsMax     = kv.DigitsMax // characters of an incr number, including point and sign
	KVGet           = kv.Get
	KVGetMany       = kv.GetMany
	KVGetPrefix     = kv.GetPrefix
	KVPut           = kv.Put
	KVPutIfAbsent   = kv.PutIfAbsent
	KVDelete        = kv.Delete
	KVIncr          = kv.Incr
	KVCheck         = kv.Check
	// KVKeyBytesMax limits the keys of the key-value store.
	KVKeyBytesMax = model.KVKeyBytesMax
)

// KV runs the operations atomically and in order. A read-only call sees one snapshot. A
// key that has expired by the database's clock is absent.
func (e *Engine) KV(ctx context.Context, ops []KVOp) (KVAnswer, error) {
	return e.keyValues.Apply(ctx, ops)
}
