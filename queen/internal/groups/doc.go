// Package groups has the offsets, the lag and the configs of consumer groups.
//
// # Offsets
//
// [OffsetStore] stores committed offsets. A group coordinator calls [OffsetStore.CommitOffsets],
// [OffsetStore.FetchOffsets] and [OffsetStore.ExpireOffsets]. Administrative requests use
// [OffsetStore.Seek] and [OffsetStore.DeleteGroup].
//
// A coordinator's writes carry a fence and are rejected once another broker owns the group.
// Large requests are split into several SQL calls to keep locks short, so a failed request
// may be partly applied. It is safe to retry.
//
// # Lag
//
// [LagCounter] reports consumer lag and queue depth. [LagCounter.Count] and [LagCounter.Lagging] cover all queues.
// [LagCounter.GroupPositions] and [LagCounter.Depth] return pages of partitions.
//
// Reports over all queues are computed on demand in bounded steps and shared by concurrent
// callers. If a refresh is slow, callers get the previous report and its timestamp. Large queues
// are mostly not counted at that time; see lag_large.go.
//
// # Configs
//
// [ConfigStore] stores the configs of consumer groups and share groups, by their Kafka group id. The range of each
// numeric config is a cluster setting; see [ConfigStore.AlterGroupConfigBounds]. A change raises the catalog version, and
// returns once every broker must read that version again before it uses its cache.
//
// # The offsets topic
//
// [OffsetsTopic] fills __consumer_offsets for the tools that read it, such as Burrow. The topic is
// only a copy: the tables keep the offsets and the members, and a commit never writes to it.
//
// A broker fills the topic only while one of its own clients reads it or looks up its end. Each round reads the topic to
// its end, compares it with the tables, and appends the difference. The log is therefore the only state,
// and a round repairs whatever a crash, a restore or a deletion has left.
//
// Several brokers may have readers. They write as one idempotent producer, and each round asks for that
// producer's sequence number before it reads the tables. PostgreSQL refuses the append if another broker has
// written since, so an older offset never follows a newer one.
package groups
