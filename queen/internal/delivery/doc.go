// Package delivery implements pop, ack and leases for HTTP consumers.
//
// Build the service [Leases] with [New] and start [Leases.Run] in a goroutine. Report committed
// writes and offset changes to its [ReadySet]. Consumers call [Leases.Pop] to lease
// messages and [Leases.Ack] to report their outcome.
//
// An ordered group has a cursor in each partition: a row with its committed offset and at most one lease. A claim is
// the SQL call that takes such a lease. An unordered group leases single messages through package share.
//
// A selection is the group and the queues or partition that a pop names. A selection by label names a namespace or a
// task instead of a queue. Pops with the same selection share a set of candidate partitions in the ready set.
// A pop that lists several queues joins the set of each, so any list shares them with all other pops.
// PostgreSQL decides every claim and ack. The ready set only suggests which partitions to try, in the order that
// package schedule chooses.
//
// A pop that waits for messages is parked, and holds no database connection. An ack that is retried after a lost
// database response takes effect once.
//
// Consumers share commits on a fast path; see fast_path.go. A pop may carry the acks of the consumer's previous batch,
// so that both need only one commit.
package delivery
