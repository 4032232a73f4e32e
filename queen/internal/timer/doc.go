// Package timer delivers messages after a delay. Create a [Scheduler] with [New], start
// [Scheduler.Task], and schedule or cancel timers with [Scheduler.Timers]. [ToStore],
// [Scheduler.Check] and [FromStore] let a transaction include timer operations.
//
// Every broker fires timers. One SQL call deletes a timer and stores its message, so it
// fires once, and never early by the database's clock. The queue's dedup window applies.
// For a repeating timer, that call moves the timer to its next time instead; see repeat.go.
// A timer whose message is rejected, or whose author may no longer write to the queue, is retried
// with a backoff of up to a minute.
//
// All queues share one poll, which barely waits for a partition. A queue with a backlog or a
// failing partition gets its own goroutine until it has caught up.
//
// Applications also write timers with SQL functions, in transactions that may stay open for long.
// The poll skips the rows that they hold, and a request that needs such a row waits in [LockWait].
//
// [Rule.Parse] validates a cron expression or an interval, and [Schedule.Next] finds the following time. They read no clock.
package timer
