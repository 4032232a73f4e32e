// Package kv is a versioned key-value store with expiry. Create a [Store] with [New]
// and call [Store.KV]. [Validate], [ToStore] and [FromStore] let a transaction
// include key-value operations.
//
// A call is atomic, and a read-only call sees one snapshot. A key that has expired by the
// database's clock is absent. Each write carries a call id, so the broker's retry after
// a lost response takes effect once.
package kv
