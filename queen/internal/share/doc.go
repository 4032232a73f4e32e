// Package share lets many consumers lock and acknowledge single records of one partition.
//
// Build a [Service] with [New] and start [Service.Run] in a goroutine. Kafka share groups
// (KIP-932) use [Service.Fetch], and unordered HTTP groups use [Service.Lease].
//
// Locks and delivery counts are in PostgreSQL, so any broker serves any partition. A broker
// reads records first and then proposes their offsets. SQL grants those that are still free,
// so the state in memory is only a hint. Requests for one partition and group that arrive
// during a commit share the next one (commit.go). The common commits of all its partitions in a queue share
// one set-based call (fast_path.go), and a request may take part in it with several partitions (many.go).
// Either kind of group may keep order by key (keys.go).
package share
