// Package maintenance runs retention, truncation, trimming and compaction.
//
// Build the services with [NewRetention], [NewTrimmer] and [NewCompactor], and start the Task of
// each. [Retention.Truncate] deletes a partition's oldest messages on request.
//
// All work is split into short SQL calls, and several brokers can safely work on the same
// partition. Retention raises the log start offset before it deletes segments. Trimming and compaction
// preserve offsets and always keep a partition's last record.
package maintenance
