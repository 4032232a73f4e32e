package topicconfig

import (
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
)

// table lists the topic configs of Kafka 4.x and the queen.* configs, sorted by name.
// Each accepts Kafka's whole range even where it has no effect, because tools such as
// MirrorMaker lose all configs of a topic when one is rejected.
var table = []Config{
	{
		Name: "cleanup.policy", Type: kmsg.ConfigTypeList, Default: "delete", brokerName: "log.cleanup.policy", allowed: []string{"compact", "delete"},
		Doc: "delete removes records past retention. compact keeps the latest record of each key. An empty list keeps everything.",
		set: func(p *queen.OptionsPatch, v string) {
			expire, compact := strings.Contains(v, "delete"), strings.Contains(v, "compact")
			p.CleanupDelete, p.CleanupCompact = &expire, &compact
		},
		get: func(o *queen.QueueOptions) string {
			switch {
			case !o.CleanupCompact && !o.CleanupDelete:
				return ""
			case !o.CleanupCompact:
				return "delete"
			case !o.CleanupDelete:
				return "compact"
			}
			return "compact,delete"
		},
	},
	{Name: "compression.gzip.level", Type: kmsg.ConfigTypeInt, Default: "-1", brokerName: "compression.gzip.level", min: -1, max: 9, Doc: levelDoc},
	{Name: "compression.lz4.level", Type: kmsg.ConfigTypeInt, Default: "9", brokerName: "compression.lz4.level", min: 1, max: 17, Doc: levelDoc},
	{
		Name: "compression.type", Type: kmsg.ConfigTypeString, Default: "producer", brokerName: "compression.type",
		allowed: []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"},
		Doc:     "The codec in which batches are stored. producer keeps the producer's codec.",
		set:     func(p *queen.OptionsPatch, v string) { p.Compression = &v },
		get:     func(o *queen.QueueOptions) string { return o.Compression },
	},
	{Name: "compression.zstd.level", Type: kmsg.ConfigTypeInt, Default: "3", brokerName: "compression.zstd.level", min: -131072, max: 22, Doc: levelDoc},
	{
		Name: "delete.retention.ms", Type: kmsg.ConfigTypeLong, Default: "86400000", brokerName: "log.cleaner.delete.retention.ms", max: math.MaxInt64,
		Doc: "How long a tombstone is kept after compaction has removed the records it deletes.",
		set: func(p *queen.OptionsPatch, v string) { p.TombstoneRetentionMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.TombstoneRetentionMs, 10) },
	},
	{Name: "errors.deadletterqueue.group.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: "No effect: rejected records become dead letters of their own topic."},
	{Name: "file.delete.delay.ms", Type: kmsg.ConfigTypeLong, Default: "60000", brokerName: "log.segment.delete.delay.ms", max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "flush.messages", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.flush.interval.messages", min: 1, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "flush.ms", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.flush.interval.ms", brokerUnset: true, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "follower.replication.throttled.replicas", Type: kmsg.ConfigTypeList, Doc: replicationDoc},
	{Name: "index.interval.bytes", Type: kmsg.ConfigTypeInt, Default: "4096", brokerName: "log.index.interval.bytes", max: math.MaxInt32, Doc: logFilesDoc},
	{Name: "leader.replication.throttled.replicas", Type: kmsg.ConfigTypeList, Doc: replicationDoc},
	{Name: "local.retention.bytes", Type: kmsg.ConfigTypeLong, Default: "-2", brokerName: "log.local.retention.bytes", min: -2, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "local.retention.ms", Type: kmsg.ConfigTypeLong, Default: "-2", brokerName: "log.local.retention.ms", min: -2, max: math.MaxInt64, Doc: localRetentionDoc},
	{
		Name: "max.compaction.lag.ms", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.cleaner.max.compaction.lag.ms", min: 1, max: math.MaxInt64,
		Doc: "The longest time a record waits for compaction, regardless of the dirty ratio.",
		set: func(p *queen.OptionsPatch, v string) { p.CompactionLagMaxMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.CompactionLagMaxMs, 10) },
	},
	{
		Name: "max.decompressed.message.bytes", Type: kmsg.ConfigTypeInt, Default: strconv.Itoa(queen.DecompressedBytesMax), brokerName: "max.decompressed.message.bytes",
		min: 1, max: math.MaxInt32,
		Doc: "The largest size of a batch after decompression. Values above 64 MiB act as 64 MiB.",
	},
	{
		Name: "max.message.bytes", Type: kmsg.ConfigTypeInt, Default: "1048588", brokerName: "message.max.bytes", max: math.MaxInt32,
		Doc: "The largest size of a batch after compression. Values above 64 MiB act as 64 MiB.",
		set: func(p *queen.OptionsPatch, v string) {
			limit := min(max(*number[int](v), 1), queen.MessageBytesMax) // 1 rejects every batch, as 0 does
			p.MaxMessageBytes = &limit
		},
		get: func(o *queen.QueueOptions) string { return strconv.Itoa(o.MaxMessageBytes) },
	},
	{
		Name: "message.timestamp.after.max.ms", Type: kmsg.ConfigTypeLong, Default: "3600000", brokerName: "log.message.timestamp.after.max.ms", max: math.MaxInt64,
		Doc: "How far a record's timestamp may be ahead of the broker's clock.",
		set: func(p *queen.OptionsPatch, v string) { p.TimestampAfterMaxMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.TimestampAfterMaxMs, 10) },
	},
	{
		Name: "message.timestamp.before.max.ms", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.message.timestamp.before.max.ms", max: math.MaxInt64,
		Doc: "How far a record's timestamp may be behind the broker's clock.",
		set: func(p *queen.OptionsPatch, v string) { p.TimestampBeforeMaxMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.TimestampBeforeMaxMs, 10) },
	},
	{
		Name: "message.timestamp.type", Type: kmsg.ConfigTypeString, Default: createTime, brokerName: "log.message.timestamp.type", allowed: []string{createTime, logAppendTime},
		Doc: "Whether records carry the producer's timestamp or the broker's.",
		set: func(p *queen.OptionsPatch, v string) { stamped := v == logAppendTime; p.LogAppendTime = &stamped },
		get: func(o *queen.QueueOptions) string {
			if o.LogAppendTime {
				return logAppendTime
			}
			return createTime
		},
	},
	{
		Name: "min.cleanable.dirty.ratio", Type: kmsg.ConfigTypeDouble, Default: "0.5", brokerName: "log.cleaner.min.cleanable.ratio", max: 1,
		Doc: "A partition is compacted once this fraction of its bytes is uncompacted.",
		set: func(p *queen.OptionsPatch, v string) {
			f, err := strconv.ParseFloat(v, 64)
			if err != nil {
				panic("BUG: a number was not validated: " + err.Error())
			}
			p.DirtyRatioMin = &f
		},
		get: func(o *queen.QueueOptions) string {
			return strconv.FormatFloat(o.DirtyRatioMin, 'f', -1, 64)
		},
	},
	{
		Name: "min.compaction.lag.ms", Type: kmsg.ConfigTypeLong, Default: "0", brokerName: "log.cleaner.min.compaction.lag.ms", max: math.MaxInt64,
		Doc: "Records younger than this are not compacted.",
		set: func(p *queen.OptionsPatch, v string) { p.CompactionLagMinMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.CompactionLagMinMs, 10) },
	},
	{
		Name: "min.insync.replicas", Type: kmsg.ConfigTypeInt, Default: "1", brokerName: "min.insync.replicas", min: 1, max: math.MaxInt32,
		Doc: replicationDoc,
	},
	{Name: "preallocate", Type: kmsg.ConfigTypeBoolean, Default: "false", brokerName: "log.preallocate", Doc: logFilesDoc},
	{
		Name: "queen.dedup.max.ids", Type: kmsg.ConfigTypeLong, Default: "-1", min: -1, max: math.MaxInt64,
		Doc: "Limits deduplication to this many recent offsets of a partition. -1 and 0 mean no limit.",
		set: func(p *queen.OptionsPatch, v string) {
			p.DedupMaxIDs = number[int64](v)
			*p.DedupMaxIDs = max(0, *p.DedupMaxIDs)
		},
		get: func(o *queen.QueueOptions) string {
			if o.DedupMaxIDs == 0 || o.DedupMaxIDs == math.MaxInt64 {
				return "-1"
			}
			return strconv.FormatInt(o.DedupMaxIDs, 10)
		},
	},
	{
		Name: "queen.dedup.source", Type: kmsg.ConfigTypeString, Default: queen.DedupSourceNone,
		Doc: "Where the id of a record comes from: none, key or header:NAME. A record whose id is stored within the window is dropped.",
		set: func(p *queen.OptionsPatch, v string) { p.DedupSource = &v },
		get: func(o *queen.QueueOptions) string { return o.DedupSource },
	},
	{
		Name: dedupWindow, Type: kmsg.ConfigTypeInt, Default: "0", max: 10 * 365 * 24 * 3600,
		Doc: "How long an id is remembered. 0 turns deduplication off. Queues created over HTTP default to 3600.",
		set: func(p *queen.OptionsPatch, v string) { p.DedupWindowSeconds = number[int](v) },
		get: func(o *queen.QueueOptions) string { return strconv.Itoa(o.DedupWindowSeconds) },
	},
	{
		Name: queen.StorageConfig, Type: kmsg.ConfigTypeString, Default: queen.StorageDefault, allowed: queen.StorageModes(),
		Doc: "database keeps records in PostgreSQL, tiered moves old records to the object store, and direct also sends large writes straight there. No effect without an object store.",
	},
	{Name: "remote.copy.lag.bytes", Type: kmsg.ConfigTypeLong, Default: "-1", brokerName: "log.remote.copy.lag.bytes", min: -1, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "remote.copy.lag.ms", Type: kmsg.ConfigTypeLong, Default: "0", brokerName: "log.remote.copy.lag.ms", min: -1, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "remote.log.copy.disable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: tieredStorageDoc},
	{Name: "remote.log.delete.on.disable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: tieredStorageDoc},
	{Name: "remote.storage.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: "true selects tiered if queen.storage is default. No effect without an object store."},
	{
		Name: "retention.bytes", Type: kmsg.ConfigTypeLong, Default: "-1", brokerName: "log.retention.bytes", min: math.MinInt64, max: math.MaxInt64,
		Doc: "The oldest records of a partition are deleted as long as this many bytes remain. A negative value means no limit.",
		set: func(p *queen.OptionsPatch, v string) {
			p.RetentionBytes = number[int64](v)
			*p.RetentionBytes = max(-1, *p.RetentionBytes)
		},
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.RetentionBytes, 10) },
	},
	{
		Name: "retention.ms", Type: kmsg.ConfigTypeLong, Default: "604800000", brokerName: "log.retention.ms", brokerUnset: true, min: -1, max: math.MaxInt64,
		Doc: "Records are deleted this long after their timestamp or storage time, whichever is later. -1 means no limit, and is the default of queues created over HTTP.",
		set: func(p *queen.OptionsPatch, v string) { p.RetentionMs = number[int64](v) },
		get: func(o *queen.QueueOptions) string { return strconv.FormatInt(o.RetentionMs, 10) },
	},
	{Name: "segment.bytes", Type: kmsg.ConfigTypeInt, Default: "1073741824", brokerName: "log.segment.bytes", min: 14, max: math.MaxInt32, Doc: segmentBytesDoc},
	{Name: "segment.index.bytes", Type: kmsg.ConfigTypeInt, Default: "10485760", brokerName: "log.index.size.max.bytes", min: 4, max: math.MaxInt32, Doc: logFilesDoc},
	{Name: "segment.jitter.ms", Type: kmsg.ConfigTypeLong, Default: "0", brokerName: "log.roll.jitter.ms", brokerUnset: true, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "segment.ms", Type: kmsg.ConfigTypeLong, Default: "604800000", brokerName: "log.roll.ms", brokerUnset: true, min: 1, max: math.MaxInt64, Doc: segmentMsDoc},
	{Name: "unclean.leader.election.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", brokerName: "unclean.leader.election.enable", Doc: replicationDoc},
}

const (
	levelDoc          = "The compression level, used when compression.type names this codec."
	logFilesDoc       = "No effect: records are not stored in Kafka's log files."
	segmentBytesDoc   = "Compaction spares this many of a partition's newest bytes, for the time given by segment.ms."
	segmentMsDoc      = "Compaction spares the newest segment.bytes for the least of this time, max.compaction.lag.ms and an hour."
	replicationDoc    = "No effect: replication is configured in PostgreSQL."
	tieredStorageDoc  = "No effect: use queen.storage and local.retention.ms."
	localRetentionDoc = "The age at which records of tiered and direct topics move to the object store. -2 uses --local-retention, and -1 means never."

	createTime    = "CreateTime"
	logAppendTime = "LogAppendTime"
	dedupWindow   = "queen.dedup.window.seconds"
)
