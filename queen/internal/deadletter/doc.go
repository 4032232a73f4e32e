// Package deadletter lists, replays and purges dead letters.
//
// Build a [Service] with [New], then pass a [queentype.DeadQuery] to [Service.DeadLetters],
// [Service.ReplayDeadLetterPage] or [Service.PurgeDeadLetters].
//
// A replay returns a message to the group that failed it, and appends nothing to the log. The dead letter stays, hidden, until
// the group has finished the message. Consecutive dead letters share a commit.
package deadletter
