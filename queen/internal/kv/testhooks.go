// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package kv

// Reads is a function because Op is a public type.
func Reads(o *Op) bool { return o.isRead() }
