package queentype

import (
	"fmt"
	"math"
	"strings"

	"queenmq/store"
)

// Options has a row for each queue option. Defaults, validation, the HTTP API, its OpenAPI
// schemas, Kafka's topic configs, the console's form and the manual follow from it.
// docs/contributing/recipes.md lists the steps to add an option.
var Options = []*Option{
	{
		Field: "DedupWindowSeconds", Name: "dedupWindowSeconds", Default: DefaultDedupWindowSeconds, Unit: Seconds, Max: DedupWindowSecondsMax,
		Section: SectionDedup, Label: "Deduplication window", Help: "How long an id is remembered. 0 disables deduplication. A Kafka topic has 0 until you set this or a push has an id.",
		Config: "queen.dedup.window.seconds", ConfigDoc: "How long an id is remembered. 0 turns deduplication off. Unless it is set, the first push with an id makes it 3600, as in queues created over HTTP.",
	},
	{
		Field: "DedupSource", Name: "dedupSource", Default: DedupSourceNone, Pattern: "^(none|key|header:.+)$", check: ValidateDedupSource,
		Section: SectionDedup, Label: "Id of Kafka records", Help: "The id of a Kafka record, or of a push without one: `none`, `key` or `header:NAME`.",
		Config: "queen.dedup.source", ConfigDoc: "Where the id of a record comes from: none, key or header:NAME. A record whose id is stored within the window is dropped.",
	},
	{
		Field: "DedupQueueWide", Name: "dedupScope", Choices: []string{"partition", "queue"},
		Section: SectionDedup, Label: "Ids are unique per", Help: "With `queue`, an id is stored once across all partitions, whatever its key. That is the default for a Kafka topic.",
		Config: DedupScopeConfig, ConfigDoc: "Where an id must be unique: in its partition, or in the whole queue whatever the key.",
	},
	{
		Field: "DedupUntilCompleted", Name: "dedupUntil", Choices: []string{"window", "completed"},
		Section: SectionDedup, Label: "Ids count until", Help: "With `completed`, an id can be stored again as soon as all HTTP and share groups have finished its message.",
		Config: "queen.dedup.until", ConfigDoc: "window deduplicates an id for the whole window. completed stops once all HTTP and share groups have finished its latest record.",
	},
	{
		Field: "DedupMaxIDs", Name: "dedupMaxIds", Max: math.MaxInt64, Unlimited: true,
		Section: SectionDedup, Label: "Ids per partition", Help: "Deduplicate against only this many of a partition's latest offsets.",
		Config: "queen.dedup.max.ids", ConfigRange: &Range{-1, math.MaxInt64},
		ConfigDoc: "Limits deduplication to this many recent offsets of a partition. -1 and 0 mean no limit.",
	},
	{
		Field: "MaxMessageBytes", Name: "maxMessageBytes", Default: DefaultMaxMessageBytes, Unit: Bytes, Min: 1, Max: MessageBytesMax,
		HTTPRange: &Range{MessageBytesMin, MessageBytesMax},
		Section:   SectionStorage, Label: "Largest batch", Help: "The maximum size of a record batch after compression.",
		Config: "max.message.bytes", BrokerConfig: "message.max.bytes", ConfigRange: &Range{0, math.MaxInt32},
		ConfigDoc: "The largest size of a batch after compression. Values above 64 MiB act as 64 MiB.",
	},
	{
		// The HTTP API counts this option in seconds.
		Field: "RetentionMs", Name: RetentionSeconds, Default: DefaultRetentionMs, Unit: Milliseconds, Min: -1, Max: math.MaxInt64, Unlimited: true, Deletes: true,
		ZeroUnlimited: true, HTTPRange: &Range{0, math.MaxInt32},
		Section: SectionStorage, Label: "Retention time", Help: "Delete older messages, consumed or not.",
		Config: "retention.ms", BrokerConfig: "log.retention.ms",
		ConfigDoc: "Records are deleted this long after their timestamp or storage time, whichever is later. -1 means no limit, and is the default of queues created over HTTP.",
	},
	{
		Field: "RetentionBytes", Name: "retentionBytes", Default: -1, Unit: Bytes, Min: -1, Max: math.MaxInt64, Unlimited: true, Deletes: true,
		ZeroUnlimited: true,
		Section:       SectionStorage, Label: "Retention size", Help: "Delete a partition's oldest messages beyond this size. 0 deletes nothing.",
		Config: "retention.bytes", BrokerConfig: "log.retention.bytes", ConfigRange: &Range{math.MinInt64, math.MaxInt64},
		ConfigDoc: "The oldest records of a partition are deleted as long as this many bytes remain. A negative value means no limit.",
	},
	{
		Field: "Namespace", Name: "namespace", TopLevel: true, check: validLabel("namespace"),
		Section: SectionConsumers, Label: "Namespace", Help: "A label that consumers can pop by.",
	},
	{Field: "Task", Name: "task", TopLevel: true, check: validLabel("task"), Help: "A label that consumers can pop by."},
	{
		Field: "LeaseSeconds", Name: "leaseTime", Default: DefaultLeaseSeconds, Unit: Seconds, Min: 1, Max: int64(LeaseMax.Seconds()),
		Section: SectionConsumers, Label: "Lease time", Help: "How long a consumer may hold a batch, unless its pop says otherwise.",
	},
	{
		Field: "RetryLimit", Name: "retryLimit", Default: DefaultRetryLimit, Max: RetryLimitMax,
		Section: SectionConsumers, Label: "Retry limit", Help: "How many times a failed message is redelivered to a group. The next failure dead-letters it.",
	},
	{
		Field: "RetryDelayMs", Name: "retryDelay", Default: DefaultRetryDelayMs, Unit: Milliseconds, Max: 1000 * delaySecondsMax,
		Section: SectionConsumers, Label: "Retry delay",
		Help: "How long a message waits after its first failure. In an ordered group, its partition waits too. Setting it or `retryBackoff` ends the defaults of `retryBackoff` and `retryDelayMax`.",
	},
	{
		Field: "RetryBackoff", Name: "retryBackoff", Default: DefaultRetryBackoff, Max: retryBackoffMax,
		Section: SectionConsumers, Label: "Retry backoff",
		Help: "Multiplies the retry delay with each further failure. 0 and 1 keep it constant. With a higher value, a retry delay of 0 stands for 1 s.",
	},
	{
		Field: "RetryDelayMaxMs", Name: "retryDelayMax", Default: DefaultRetryDelayMaxMs, Unit: Milliseconds, Max: 1000 * delaySecondsMax,
		Section: SectionConsumers, Label: "Longest retry delay", Help: "The limit of the retry delay. 0 stands for 90 days.",
	},
	{
		Field: "RetryJitter", Name: "retryJitter", Max: 100,
		Section: SectionConsumers, Label: "Retry jitter", Help: "Shortens each retry delay by a random part of up to this many percent.",
	},
	{
		Field: "Order", Name: "order", Default: OrderPartition, Choices: Orders(),
		Section: SectionConsumers, Label: "Order",
		Help: "Which messages an HTTP group runs in sequence: those of a `partition`, those of a `key`, or `none`. Once groups read the queue, change it with `queen queue convert`.",
	},
	{
		get: keyHash, Name: "keyHash", Choices: []string{KeyHashDefault, KeyHashMurmur2, KeyHashCRC32, KeyHashFNV1a, KeyHashAny},
		Section: SectionConsumers, Label: "Hash of keys", Help: keyHashDoc,
		Config: KeyHashConfig, ConfigDoc: keyHashDoc,
	},
	{
		Field: "HoldFailed", Name: "onLastFailure", Choices: []string{"deadLetter", "hold"},
		Section: SectionConsumers, Label: "After the last failure",
		Help: "With `hold`, a job that has used up its attempts keeps its place until it is retried or canceled. Its key or ordered partition waits. That is the default with `order=key`.",
	},
	{
		Field: "DelaySeconds", Name: "delayedProcessing", Unit: Seconds, Max: delaySecondsMax,
		Section: SectionConsumers, Label: "Delivery delay", Help: "The minimum age of a message before a pop delivers it.",
	},
	{
		Field: "RetentionGroups", Name: "retentionGroups", Max: RetentionGroupsMax, check: validGroup, Deletes: true,
		Help: "Like `deleteCompleted`, and these groups must complete each message too, even if they have not started yet.",
	},
	{
		Field: "WorkerGroups", Name: "workerGroups", Max: RetentionGroupsMax, check: ValidateWorkerGroup, Deletes: true,
		Section: SectionConsumers, Label: "Worker groups",
		Help:   "The groups that run the jobs, if not the default group. Deleting completed jobs waits for them, even if they have not started yet.",
		Config: "queen.worker.groups", ConfigDoc: "The groups that run the topic's jobs. Deleting completed jobs waits for them, and they start at the oldest record.",
	},
	{
		Field: "DeleteCompleted", Name: "deleteCompleted", Deletes: true,
		Section: SectionConsumers, Label: "Delete completed messages",
		Help: "Delete messages of any age once the workers and every other group that has read the queue have completed them.",
	},
	{
		Field: "DeleteIdlePartitionsSeconds", Name: "deleteIdlePartitionsSeconds", Unit: Seconds, Max: math.MaxInt32,
		Section: SectionStorage, Label: "Delete idle partitions",
		Help: "Delete a partition that holds nothing and was not used for this long, which must be at least 15 minutes. 0 keeps all partitions. Kafka clients cannot use such a queue.",
	},
	{
		Field: "CompletedRetentionSeconds", Name: "completedRetentionSeconds", Unit: Seconds, Max: CompletedRetentionSecondsMax,
		Help: "Keep ids available for acks at least this long. It deletes no messages.",
	},
	{
		Field: "MaxDeliveries", Name: "maxDeliveries", Default: DefaultMaxDeliveries, Max: RetryLimitMax, Unlimited: true,
		Section: SectionConsumers, Label: "Delivery limit",
		Help: "Deliveries to one group before a message is dead-lettered, even if no failure was reported. The last permitted delivery holds only that message. The default rises with `retryLimit`.",
	},
	{
		Field: "MaxLeased", Name: "maxLeased", Max: store.AckedMax, Unlimited: true,
		Section: SectionConsumers, Label: "Lease limit",
		Help: "How many messages an HTTP group or share group may hold at once, across all its workers.",
	},
	{
		Field: "MaxLeasedPerPartition", Name: "maxLeasedPerPartition", Max: store.AckedMax, Unlimited: true,
		Section: SectionConsumers, Label: "Lease limit per partition",
		Help: "How many messages of one partition an HTTP group or share group may hold at once.",
	},
	{
		Field: "MaxRate", Name: "maxRate", check: validRate("maxRate"), Rate: true,
		Section: SectionConsumers, Label: "Rate limit",
		Help: "How many jobs an HTTP group or share group may start in any such period, such as `10/s`, `600/m` or `1000/h`. Retries count. Empty or 0 is unlimited.",
	},
	{
		Field: "MaxRatePerPartition", Name: "maxRatePerPartition", check: validRate("maxRatePerPartition"), Rate: true,
		Section: SectionConsumers, Label: "Rate limit per partition", Help: "The same as `maxRate`, for each partition.",
	},
	{
		Field: "ResultRetentionSeconds", Name: "resultRetention", Default: DefaultResultRetentionSeconds, Unit: Seconds, Min: 1, Max: DedupWindowSecondsMax,
		Section: SectionConsumers, Label: "Retention of results", Help: "How long the result of a job is kept.",
	},
	{
		Field: "CumulativeAck", Name: "ackMode", Choices: []string{"individual", "cumulative"},
		Help: "With `cumulative`, completing a message also completes the earlier messages of its batch, except those that are returned with `failed`, `retry` or `postpone`.",
	},
	{
		Field: "DLQDisabled", Name: "deadLetterQueue", Negated: true,
		Help: "If this and `dlqAfterMaxRetries` are both false, a message over `retryLimit` or `maxDeliveries` is skipped. Status `dlq` always dead-letters.",
	},
	{Field: "DLQAfterRetriesDisabled", Name: "dlqAfterMaxRetries", Negated: true, Help: "See `deadLetterQueue`."},
	{
		Field: "RetentionDisabled", Name: "retentionEnabled", Negated: true, Deletes: true,
		Help: "`false` suspends `retentionSeconds`, `retentionBytes`, `retentionGroups` and `deleteCompleted`. Compaction and id expiry continue.",
	},
	{
		get: storageMode, Name: "storage", Choices: StorageModes(),
		Section: SectionStorage, Label: "Storage mode", Help: storageDoc,
		Config: StorageConfig, ConfigDoc: storageDoc,
	},

	// The HTTP API reaches the remaining options only as topic configs.
	{
		Field: "CleanupCompact", get: cleanupPolicy, Default: "delete", Choices: []string{"compact", "delete"}, Multiple: true, Deletes: true,
		Section: SectionStorage, Label: "Cleanup policy", Help: "`compact` keeps the latest message of each key.",
		Config: "cleanup.policy", BrokerConfig: "log.cleanup.policy",
		ConfigDoc: "delete removes records past retention. compact keeps the latest record of each key. An empty list keeps everything.",
	},
	{
		Field: "TombstoneRetentionMs", Default: DefaultTombstoneRetentionMs, Unit: Milliseconds, Max: math.MaxInt64,
		Section: SectionStorage, Label: "Tombstone retention", Help: "How long compaction keeps a tombstone.",
		Config: "delete.retention.ms", BrokerConfig: "log.cleaner.delete.retention.ms",
		ConfigDoc: "How long a tombstone is kept after compaction has removed the records it deletes.",
	},
	{
		Field: "Compression", Default: CompressionProducer, Choices: []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", CompressionProducer},
		Section: SectionStorage, Label: "Compression", Help: "`producer` stores Kafka batches as they were sent.",
		Config: "compression.type", BrokerConfig: "compression.type", ConfigDoc: "The codec in which batches are stored. producer keeps the producer's codec.",
	},
	{
		Field: "CompactionLagMinMs", Unit: Milliseconds, Max: math.MaxInt64,
		Config: "min.compaction.lag.ms", BrokerConfig: "log.cleaner.min.compaction.lag.ms", ConfigDoc: "Records younger than this are not compacted.",
	},
	{
		Field: "CompactionLagMaxMs", Default: int64(math.MaxInt64), Unit: Milliseconds, Min: 1, Max: math.MaxInt64,
		Config: "max.compaction.lag.ms", BrokerConfig: "log.cleaner.max.compaction.lag.ms",
		ConfigDoc: "The longest time a record waits for compaction, regardless of the dirty ratio.",
	},
	{
		Field: "DirtyRatioMin", Default: DefaultDirtyRatioMin, Max: 1,
		Config: "min.cleanable.dirty.ratio", BrokerConfig: "log.cleaner.min.cleanable.ratio",
		ConfigDoc: "A partition is compacted once this fraction of its bytes is uncompacted.",
	},
	{
		Field: "LogAppendTime", Choices: []string{"CreateTime", "LogAppendTime"},
		Config: "message.timestamp.type", BrokerConfig: "log.message.timestamp.type", ConfigDoc: "Whether records carry the producer's timestamp or the broker's.",
	},
	{
		Field: "TimestampBeforeMaxMs", Default: int64(math.MaxInt64), Unit: Milliseconds, Max: math.MaxInt64,
		Config: "message.timestamp.before.max.ms", BrokerConfig: "log.message.timestamp.before.max.ms",
		ConfigDoc: "How far a record's timestamp may be behind the broker's clock.",
	},
	{
		Field: "TimestampAfterMaxMs", Default: DefaultTimestampAfterMaxMs, Unit: Milliseconds, Max: math.MaxInt64,
		Config: "message.timestamp.after.max.ms", BrokerConfig: "log.message.timestamp.after.max.ms",
		ConfigDoc: "How far a record's timestamp may be ahead of the broker's clock.",
	},
}

// DedupScopeConfig is in QueueOptions.Configs if somebody has chosen the scope.
const DedupScopeConfig = "queen.dedup.scope"

// RetentionSeconds is the HTTP name of QueueOptions.RetentionMs.
const RetentionSeconds = "retentionSeconds"

// ShownRetention returns a retention time or size as it is written outside Kafka's topic configs. There 0 is unlimited, so
// Kafka's 0, which deletes everything, becomes the lowest limit.
func ShownRetention(stored int64) int64 {
	if stored < 0 {
		return 0
	}
	return max(stored, 1)
}

// RefuseZeroRetention refuses a retention of 0 among topic configs that a person has typed.
func RefuseZeroRetention(configs map[string]*string) error {
	for _, c := range []struct{ name, example string }{{"retention.ms", "a time such as 1h"}, {"retention.bytes", "a size such as 1GB"}} {
		if text := configs[c.name]; text != nil && strings.Contains(*text, "0") && !strings.ContainsAny(*text, "123456789") {
			return fmt.Errorf("%w: %s=0 would delete every message; use -1 to keep them all, or %s", ErrInvalidConfig, c.name, c.example)
		}
	}
	return nil
}

const storageDoc = "database keeps records in PostgreSQL, tiered moves old records to the object store, and direct also sends large writes straight there. No effect without an object store."

func storageMode(o *QueueOptions) any { return o.Storage() }

func cleanupPolicy(o *QueueOptions) any {
	var policies []string
	if o.CleanupCompact {
		policies = append(policies, "compact")
	}
	if o.CleanupDelete {
		policies = append(policies, "delete")
	}
	return strings.Join(policies, ",")
}

// IdlePartitionSecondsMin is the lowest value of deleteIdlePartitionsSeconds. A partition's last ids
// recognize a retried append for this long.
const IdlePartitionSecondsMin = 900

// SparseQueueError refuses a Kafka client a queue that deletes idle partitions.
func SparseQueueError(queue string) error {
	return fmt.Errorf("%w: %q deletes idle partitions (deleteIdlePartitionsSeconds), so their numbers have gaps and pass to new names; "+
		"use it over HTTP, or use a topic", ErrPolicy, queue)
}

// KeyHashConfig is the topic config that states the hash by which all writers choose the partition of a key.
const KeyHashConfig = "queen.key.hash"

// The values of KeyHashConfig.
const (
	KeyHashDefault = "default" // the hash that the topic's keys show, which is enforced with order=key
	KeyHashMurmur2 = "murmur2"
	KeyHashCRC32   = "crc32"
	KeyHashFNV1a   = "fnv1a"
	KeyHashAny     = "any" // the same, but never enforced
)

const keyHashDoc = "The hash by which a topic's writers must choose the partition of a key. Other writes are refused. With default and any, pushes follow the hash of the first producers. default enforces that hash with order=key, and any never does."

func keyHash(o *QueueOptions) any { return o.KeyHash() }
