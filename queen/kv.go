package queen

import (
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	KVOp     = queentype.KVOp
	KVKind   = queentype.KVKind
	KVResult = queentype.KVResult
	KVRow    = queentype.KVRow
	KVAnswer = queentype.KVAnswer
)

// The limits and operations of the key-value store.
const (
	KVOpsMax        = kv.OpsMax        // operations of a call, each key of a getMany counted
	KVValueBytesMax = kv.ValueBytesMax // JSON text
	KVPageDefault   = kv.PageDefault
	KVPageMax       = kv.PageMax
	KVTTLMax        = kv.TTLMax    // seconds
	KVDigitsMax     = kv.DigitsMax // characters of an incr number, including point and sign
	KVGet           = queentype.KVGet
	KVGetMany       = queentype.KVGetMany
	KVGetPrefix     = queentype.KVGetPrefix
	KVPut           = queentype.KVPut
	KVPutIfAbsent   = queentype.KVPutIfAbsent
	KVDelete        = queentype.KVDelete
	KVIncr          = queentype.KVIncr
	KVCheck         = queentype.KVCheck
	// KVKeyBytesMax limits the keys of the key-value store.
	KVKeyBytesMax = model.KVKeyBytesMax
)
