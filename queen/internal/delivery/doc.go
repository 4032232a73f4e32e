// Package delivery implements pop, ack and leases for HTTP consumers.
//
// Build a [Service] with [New] and start [Service.Run] in a goroutine. Report committed
// writes and offset changes to its [ReadySet]. Consumers call [Service.Pop] to lease
// messages and [Service.Ack] to report their outcome.
//
// An ordered group holds at most one lease per partition. An unordered group leases single
// messages through package share. PostgreSQL decides every claim and ack;
// the ready set only suggests which partitions to try, in the order of package schedule.
// A waiting pop holds no database connection. An ack that is retried after a lost database response takes effect once.
//
// Consumers share commits on a fast path; see fast_path.go. A pop may carry the previous acks.
package delivery
