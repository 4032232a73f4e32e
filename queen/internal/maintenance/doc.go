// Package maintenance runs retention, truncation and compaction.
//
// Build the services with [NewRetention] and [NewCompactor], and start the Task of
// each. [Retention.Truncate] deletes a partition's oldest messages on request.
//
// All work is split into short SQL calls, and several brokers can safely work on the same
// partition. Retention raises the log start offset before it deletes segments. Compaction
// preserves offsets and always keeps a partition's last record.
package maintenance
