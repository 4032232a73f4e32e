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
package catalog
