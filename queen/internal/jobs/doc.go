// Package jobs has the operations on a group's jobs, apart from leasing and acknowledging them.
//
// # Job control
//
// [Control] finds, lists, retries and cancels single jobs, and pauses and converts groups. It caches nothing. The broker
// only turns an id into an offset (find.go). SQL then decides the job's state, and checks it again under the group's lock
// before any change.
//
// # Bulk actions
//
// A retry, cancellation, replay or purge of all that matches a filter (filter.go) runs in steps of one commit. Its cursor
// fixes what it covers. For jobs, that names a selection that SQL has stored (bulk.go). Dead letters have ascending ids, so
// their cursor is a range of those (dead_letters_bulk.go).
//
// # Dead letters
//
// [DeadLetterQueue] lists, replays and purges dead letters. A replay returns a message to the group that failed it, and
// appends nothing to the log. The dead letter stays, hidden, until the group has finished the message. Consecutive dead
// letters share a commit.
//
// # Receipts
//
// [Receipts] finishes the jobs that applications have completed in their own transactions, if their workers do not
// acknowledge them, and deletes old receipts. That at most one attempt commits does not depend on it. The page of the
// schema's subject receipts has the design.
//
// # Results
//
// A finished job has the result that its ack or its transaction has stored. That result also finds a job whose message and
// id are gone (results.go). [Receipts] deletes old results (results_task.go), and [Control.AwaitJob] waits for a job's end (wait.go).
//
// # Missing workers
//
// [WorkerCheck] warns about queues that keep jobs for workers that are missing or late. SQL decides which queues those
// are; see worker_warnings.sql.
package jobs
