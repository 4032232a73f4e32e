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
// A topic stores the set of known hashes that fit all its keys so far. Every writer narrows that set before its message is
// stored: a Kafka producer or a push that names a partition by its own choice, and any other push by the choice of the set's
// first hash, or of the default hash of a Kafka client that has written. So brokers need no fresh cache: where all hashes of
// an older set agree on a key, those of the newest do too.
// A set narrows at most four times, and after that a write only compares its keys with one hash ([KeyFit]).
//
// Keys that fit no hash of the set are refused if the topic has order=key or a stated hash. Otherwise they are stored, and
// [KeyPlacer] records their writer on the topic. Until Queen has placed a key itself, a writer whose keys prove another hash
// replaces the set, because a few keys with chosen partitions can fit a hash by chance.
package catalog
