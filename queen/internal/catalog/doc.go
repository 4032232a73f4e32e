// Package catalog caches queue and partition metadata, and creates, configures and deletes
// queues.
//
// Create a [Catalog] with [New], set its callbacks and run [Catalog.Task].
// Look up a queue with [Catalog.Queue], or all the partitions of a request with a
// [Resolver]. Make changes through an [Admin].
//
// A queue is loaded with its listed partitions: all of a topic, and the first 1,000 of an HTTP
// queue. Later ones are looked up on demand, into a cache of limited size (unlisted.go).
//
// # Guarantees
//
// Misses are never cached, so a queue created on any broker is usable at once. Option
// changes reach other brokers with their next refresh, or [Admin.Queues]. Once a deletion is acknowledged, no
// broker that can reach PostgreSQL serves the queue (see deletions.go).
//
// The database epoch increases when PostgreSQL may have lost commits, as after a failover
// or restore. Cached partitions are then revalidated, because their ids and numbers may
// have been reused.
//
// # Options
//
// The table of options is in package queentype. This package adds the presets, and the warnings about options that
// conflict with each other or with an existing queue.
//
// # Keys
//
// [KeyCheck] keeps the writers of a queue agreed on the partition of a key. A topic can require a [KeyHash], and then
// refuses other writes. In any other queue, each broker notes where each writer has put a few keys. If order, deduplication
// or compaction depends on the key, it merges these notes into the queue's row of key_samples, judges the result, and stores
// its warnings there. A writer's budget is renewed only by such an exchange, so the work does not grow with the traffic.
//
// That check is advisory. It never changes or refuses a write, and a sample may be lost.
package catalog
