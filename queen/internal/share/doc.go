// Package share lets many consumers lock and acknowledge single records of one partition.
//
// Build the service [RecordLocks] with [New] and start [RecordLocks.Task]. Kafka share groups
// (KIP-932) use [RecordLocks.ShareFetch], and unordered HTTP groups use [RecordLocks.Lease].
//
// Locks and delivery counts are in PostgreSQL, so any broker can serve any partition. A broker reads records first and
// then proposes their offsets. SQL grants the offsets that are still free, so the state in memory is only a hint.
//
// Requests for one partition and group that arrive during a commit share the next commit (commit.go). The general SQL
// function, share_apply, can do any such work in one partition. Work that only completes whole ranges and acquires new
// records takes the fast path instead: one call of share_apply_fast serves many partitions of a group in a queue
// (fast_path.go). A single request may use several partitions in that call (many.go). A call with only one partition
// uses share_apply_one (fast_call.go). Either kind of group may keep order by key (keys.go).
// The limits on rates and partitions are in limits.go.
//
// A want is a request's limits and lock settings for acquiring records ([store.ShareWant]). A grant is a range of
// offsets that SQL has locked for a want. A hole is a range of offsets without a deliverable record, for example after
// compaction. A last attempt is the final delivery that a record's delivery limit permits. It is counted only just
// before it is sent, so that a record does not become a dead letter over a delivery that never left the broker
// (unsent.go).
package share
