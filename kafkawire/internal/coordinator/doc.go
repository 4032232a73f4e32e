// Package coordinator holds the consumer groups that this broker owns, and forwards
// requests for other groups to their owner.
//
// Create one [Coordinator] per broker with [Open]. Its methods take a group id and the
// [store.Fence] under which the broker owns that group. A [TopicCache] supplies topic
// metadata for KIP-848 heartbeats. Each client connection has a [Forwarder].
//
// # Storage
//
// Groups are served from memory and stored when they change, so the next coordinator
// continues with the same members, generation and assignments. A handler calls
// [Coordinator.Load] first, and [Coordinator.AwaitStored] before it reveals a change. Join and
// Sync do the latter themselves.
//
// Each slot has one writer, which sends only the records that changed. Nothing is rolled back
// when a write fails: the writer replaces all of the slot's records from memory, until that
// succeeds or the slot has moved.
//
// # Ownership
//
// A group belongs to one epoch of its coordinator slot and is unloaded when the epoch
// changes. All writes carry the fence, so PostgreSQL rejects a stale coordinator.
// While the broker cannot confirm ownership, the timers of its groups are paused. A
// database outage alone therefore causes no rebalance. The epoch also changes when a seek or
// a forced deletion removes a group's members; see reload.go.
//
// # Protocols
//
// A group is a consumer group while it has a KIP-848 member, and may then have classic
// members too. Package groupmigration converts it in both directions. An empty group takes
// the protocol of its next member. Committed offsets are always kept.
package coordinator
