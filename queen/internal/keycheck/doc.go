// Package keycheck keeps the writers of a queue agreed on the partition of a key.
//
// A topic can require a [Hash], and then refuses other writes. In any other queue, each broker notes
// where each writer has put a few keys. If order, deduplication or compaction depends on
// the key, it merges these notes into the queue's row of key_samples, judges the result, and stores its warnings
// there. A writer's budget is renewed only by such an exchange, so the work does not grow with the traffic.
//
// That check is advisory. It never changes or refuses a write, and a sample may be lost.
package keycheck
