// Package writer appends to the log. Create a [Writer] with [New] and start
// [Writer.Run]. Write Kafka record batches with [Writer.Append] and native (HTTP)
// messages with [Writer.Push]. To store messages from another SQL call, see [Staged].
// Call [Writer.Close] before stopping Run.
//
// # Where a duplicate is decided
//
// PostgreSQL decides whether an id is already stored: the append function in
// store/schema/functions/log searches the dedup window while it holds the partition's row
// lock. It checks producer sequences too. Writer.send makes that call, and Writer.settle
// applies the result. Three steps before it only reduce its work:
//
//   - Writer.planPush folds ids repeated within a request.
//   - foldRepeats and flush.cut handle ids repeated within a flush.
//   - Writer.askDedupCache narrows the offsets to search. SQL searches all offsets that
//     the cache has not seen, so a stale or empty cache costs only time.
//
// An id in an open Kafka transaction is neither stored nor dropped. See held.go.
//
// # Batching
//
// Writes join their partition's open segment. A flush writes one segment, and a bundle
// is the flushes that share one SQL call. Each partition has one flush in flight, so a
// busy partition's next segment grows while the previous segment commits.
// It is also compressed meanwhile; see compress_ahead.go.
// If commits are slow, it may wait for the producers that have just got their responses; see gather_rule.go.
// flush.go names the states of a flush.
//
// A bundle without suspected duplicates takes a cheaper SQL function. See fast_path.go.
//
// Segments of direct topics are uploaded to the object store first. See direct.go.
//
// Mirrored topics are written only by [Writer.Import], at the offsets of their source.
//
// # Guarantees
//
//   - A write is acknowledged only after PostgreSQL has committed it.
//   - A partition's writes are stored in the order this broker accepted them.
//   - After a lost response the same segment is sent again, and SQL recognizes it by its
//     id base. If no retry succeeds in time, the error is ErrOutcomeUnknown.
//   - A write waits in its place while heartbeats fail. It is not sent after the broker was cut
//     off, or once its client may have sent it again. See stale.go.
//   - A locked or failing partition is isolated from the rest of its bundle.
//
// # Messages that wait in a table
//
// A [Publisher] appends due timers and outbox rows (publish.go). The caller groups a batch into one [PartitionShare] per
// partition, and supplies the SQL call that stores the messages and deletes their rows.
//
// One queue must never stop the work of another. All queues therefore share a loop that calls
// [Publish] without waiting for a partition. A queue that fails there, or has a backlog, is isolated:
// its own goroutine goes through its rows in a [PublishPass].
package writer
