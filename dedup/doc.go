// Package dedup provides the dedup cache, which narrows PostgreSQL's search for duplicate
// message IDs. Hash each ID with [Of], call [Cache.Ask] before a write to learn which
// offsets must be searched, and call [Cache.Committed] after the write commits. The cache
// never decides that a message is a duplicate.
//
// It is for Queen's own packages, and may change in any release.
//
// A push is deduplicated in three steps:
//
//  1. [Firsts] finds IDs repeated within one request.
//  2. [SegmentFirsts] finds hashes repeated within one flush.
//  3. PostgreSQL searches the stored IDs under the partition row lock. Only this step
//     decides whether an ID is already stored.
//
// The cache guarantees that, within the dedup window, none of the queried hashes is stored
// at or below the offset Verified, except in the ranges listed in Suspects. A Verified of
// -1 always satisfies this, so any entry can be evicted at any time. The proof is in the
// comment on type memory.
//
// Terms:
//
//	span     an inclusive range of offsets
//	row      a row of log_txns: the offsets, creation time and ID hashes of one append
//	minted   a message without a client-supplied ID; it is never deduplicated
//	key      the first 48 bits of a hash, which is all the cache keeps of it
//	leaf     a run of consecutive IDs; a lookup locates a key only to its leaf's span
//	epoch    the database epoch, which changes with each restart, failover or restore
package dedup
