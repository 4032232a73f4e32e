// Package maintenance runs the background work on stored data: retention, truncation, trimming, compaction and merging.
//
// Build the services with [NewRetention], [NewTrimmer] and [NewCompactor], and start the Task of
// each. [Retention.Truncate] deletes a partition's oldest messages on request.
//
// All work is split into short SQL calls, and several brokers can safely work on the same
// partition. Retention raises the log start offset before it deletes segments. Trimming and compaction
// preserve offsets and always keep a partition's last record.
//
// # Merging
//
// A [Merger] combines small segments and moves old segments to the object store. Readers see no change: batches, offsets,
// message ids and creation times stay the same. Each replacement is one SQL call that does nothing if the segments have
// changed, so the merger needs no coordination with other brokers, compaction or retention.
//
// # Large queues
//
// [Blocks] schedules the background work of large queues, so that an idle partition needs none.
// A queue's partitions from number 1,000 on form blocks of 250. A task is due in a block when one of its
// partitions was written or consumed, or at a time that the last visit has named. The schedule is stored
// in PostgreSQL, and all brokers share the visits. It only proposes: each task decides for itself what to do.
//
// [Checkpoints] keeps a record of each HTTP group's unfinished partitions in large queues, so that a scan for messages
// skips the finished ones. PostgreSQL decides what a checkpoint holds. A checkpoint that is late only makes scans read
// more of the feed, and any broker may advance it.
package maintenance
