// Package record reads and writes Kafka record batches (magic 2). Validate a client's
// batch with CheckBatch, read records with Each, and build a batch from pushed messages
// with AppendNativeBatch.
//
// Input is untrusted: lengths are checked and decompression is limited. Functions that
// take a stored batch assume that it was validated when it was written.
//
// The package also validates, measures and copies pushed messages. [Admit] has the rules that they share with Kafka records.
package record
