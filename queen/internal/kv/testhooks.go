// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package kv

import "queenmq/queen/queentype"

// Reads is a function because KVOp is a public type.
func Reads(o *queentype.KVOp) bool { return isRead(o) }
