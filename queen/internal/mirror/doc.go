// Package mirror keeps the state of topics that are copied from Kafka with their offsets. The
// command `queen mirror` reads the source, so a broker never connects to it.
//
// [Target.BeginMirror] turns an empty topic into a mirror. Its records then arrive through
// writer.Writer.Import, and the positions of its groups through [Target.CopyMirrorGroup].
// [Target.PromoteMirror] ends the copy.
//
// Until then, the append functions refuse every other write. Retention is off and the log start
// follows the source's, because Kafka deletes later than its configs require, and a group may
// still need those records.
package mirror
