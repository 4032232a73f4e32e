// Package outbox appends the messages that applications push from SQL. Create a [Service]
// with [New] and start [Service.Task] and [Service.Listen].
//
// # Guarantees
//
// One SQL call locks a set of rows, appends their messages and deletes them. It does nothing
// unless all the rows still exist, so each is published once, even after a lost response.
//
// A batch holds the committed rows with the lowest ids. A row that must precede another has
// a lower id and is visible no later. So it is either already published or in the same
// batch, and each partition's share of a batch is stored atomically.
//
// Neither guarantee depends on there being one publisher. Only one broker polls, to save work.
// Nor do they depend on notifications, which only start a poll early.
//
// # Isolation
//
// All queues share one loop, which does not wait for locked partitions. A queue whose rows
// it cannot publish, or that has a backlog, is isolated: it gets its own goroutine and cursor until
// it has caught up. Isolated queues take turns, a batch at a time, and read past the rows of a
// partition that fails.
package outbox
