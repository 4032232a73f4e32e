package queentype

import (
	"math"
	"time"
)

// KVOp is one key-value operation in the namespace NS. Its kind determines which fields
// apply.
type KVOp struct {
	Op  KVKind
	NS  string
	Key string

	Keys          []string // getMany
	Prefix, After string   // getPrefix: keys that start with Prefix and sort after After
	Limit         int      // getPrefix: maximum rows; 0 means KVPageDefault
	KeysOnly      bool     // getPrefix
	// Room is as in JobQuery, for a call that only reads. All its getPrefix operations must have the same.
	Room *AnswerRoom

	Value []byte // put, putIfAbsent: JSON text
	// Expect is the version the key must have, or 0 if it must not exist. It is optional for
	// put and delete, and required for check.
	Expect *int64
	// Exactly one of TTLSeconds and Forever sets the lifetime for put, putIfAbsent and incr.
	// For incr it applies only to a new key.
	TTLSeconds int64
	Forever    bool
	// Delta, Min and Max are the arguments of incr, as decimals without an exponent. Min and
	// Max are optional.
	Delta, Min, Max string
	// Required rolls back the whole call or transaction if this operation does not apply.
	Required bool
	// IgnoreStorageLimit admits a call at the storage limit if all its operations set it. A transaction does not read it.
	IgnoreStorageLimit bool
}

// KVKind is the type of a KVOp.
type KVKind string

// The kinds of operations. A put without Expect replaces whatever is there;
// putIfAbsent is a put that expects version 0; check writes nothing.
const (
	KVGet         KVKind = "get"
	KVGetMany     KVKind = "getMany"
	KVGetPrefix   KVKind = "getPrefix"
	KVPut         KVKind = "put"
	KVPutIfAbsent KVKind = "putIfAbsent"
	KVDelete      KVKind = "delete"
	KVIncr        KVKind = "incr"
	KVCheck       KVKind = "check"
)

// KVResult is the outcome of a KVOp and the key's state after it.
type KVResult struct {
	// Applied reports that a write happened, a check passed or a get found its key.
	Applied bool
	// Reason explains why Applied is false: exists, absent, version, limit (incr would pass
	// Min or Max), type (incr on a non-number) or rolled_back (a required operation failed).
	Reason string
	KVRow
	// Truncated reports that rows or the value were omitted because the response is full.
	Truncated bool
	Rows      []KVRow  // getMany, getPrefix
	Missing   []string // getMany: keys that do not exist
	NextAfter string   // getPrefix, with Truncated: the After of the next page
}

// KVRow is a key and its value.
type KVRow struct {
	Key       string
	Value     []byte    // JSON text; nil if absent or not requested
	Version   int64     // 0 if absent; versions are never reused
	ExpiresAt time.Time // zero: never
	UpdatedAt time.Time
}

// KVAnswer is the result of a call. Lost is -1 if the call committed, or else the index of
// the required operation that did not apply.
type KVAnswer struct {
	Results []KVResult
	Lost    int
}

// Limits of the key-value store. A call that exceeds a limit is rejected, except that page
// sizes are capped at KVPageMax.
const (
	KVOpsMax        = 256       // operations of a call, each key of a getMany counted
	KVValueBytesMax = 256 << 10 // JSON text
	KVPageDefault   = 100
	KVPageMax       = 1000
	KVTTLMax        = math.MaxInt32 // seconds
	KVDigitsMax     = 38            // characters of an incr number, including point and sign
)
