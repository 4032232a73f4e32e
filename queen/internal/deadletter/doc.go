// Package deadletter lists, replays and purges dead letters.
//
// Build a [Service] with [New], then pass a [queentype.DeadQuery] to [Service.DeadLetters],
// [Service.ReplayDeadLetterPage] or [Service.PurgeDeadLetters].
//
// A replay commits the new message and a marker key in one transaction, then deletes the
// dead letter. A retried or concurrent replay finds the marker and stores nothing,
// regardless of the queue's deduplication window. A replay to one group is a single SQL call.
// Consecutive dead letters share these commits; see the method batch.
package deadletter
