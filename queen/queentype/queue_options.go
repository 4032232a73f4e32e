package queentype

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
)

// QueueOptions is a queue's configuration, set through /configure or Kafka topic configs.
type QueueOptions struct {
	// DedupWindowSeconds is how long a stored id is deduplicated. 0 disables deduplication.
	DedupWindowSeconds int
	// WindowFrom is the origin of DedupWindowSeconds.
	WindowFrom WindowFrom
	// DedupSource is where the id of a Kafka record comes from: none, key or
	// header:NAME. It needs a window.
	DedupSource string
	// DedupMaxIDs limits the window to this many of a partition's latest offsets. 0 is
	// unlimited.
	DedupMaxIDs int64
	// MaxMessageBytes limits one record batch (Kafka: max.message.bytes).
	MaxMessageBytes int
	// RetentionMs removes segments older than this; −1 keeps everything (Kafka: retention.ms).
	RetentionMs int64
	// RetentionBytes removes a partition's oldest segments as long as this many bytes
	// remain; −1 keeps everything (Kafka: retention.bytes).
	RetentionBytes int64
	// CompletedRetentionSeconds keeps message ids available to acknowledgements beyond the
	// deduplication window. 0 disables this.
	CompletedRetentionSeconds int
	// LogAppendTime stamps batches of Kafka clients with the broker's time (Kafka:
	// message.timestamp.type).
	LogAppendTime bool
	// TimestampBeforeMaxMs and TimestampAfterMaxMs limit how far a Kafka record's timestamp
	// may be behind or ahead of the broker's clock. They do not apply with LogAppendTime
	// (Kafka: message.timestamp.before.max.ms, message.timestamp.after.max.ms).
	TimestampBeforeMaxMs, TimestampAfterMaxMs int64
	// CleanupDelete deletes expired messages. CleanupCompact deletes messages superseded by a
	// newer one with the same key. With neither, everything is kept (Kafka: cleanup.policy).
	CleanupDelete, CleanupCompact bool
	// CompactionLagMinMs is the age below which a message is not compacted, and
	// CompactionLagMaxMs the age that forces compaction (Kafka: min.compaction.lag.ms,
	// max.compaction.lag.ms).
	CompactionLagMinMs, CompactionLagMaxMs int64
	// TombstoneRetentionMs is how long a tombstone is kept after compaction has removed its
	// key's older values (Kafka: delete.retention.ms).
	TombstoneRetentionMs int64
	// DirtyRatioMin is the uncompacted fraction of a log, 0 to 1, that triggers compaction
	// (Kafka: min.cleanable.dirty.ratio).
	DirtyRatioMin float64
	// Compression is the codec in which Kafka batches are stored. CompressionProducer keeps
	// them as sent (Kafka: compression.type).
	Compression string
	// Configs are the topic configs that were set by name through Kafka, as text.
	// This includes configs that are only reported back and have no effect.
	// Keys that start with ClusterDefaultPrefix are maintained by the store.
	Configs map[string]string
	// LeaseSeconds is the default lease of a popped batch.
	LeaseSeconds int
	// RetryLimit is how often a group may fail a message before it is a dead letter.
	RetryLimit int
	// RetryDelayMs is how long a message waits after its first failure. In an ordered group, its
	// partition waits too.
	RetryDelayMs int64
	// DelaySeconds is the minimum age at which a message can be popped.
	DelaySeconds int
	// RetentionGroups acts as DeleteCompleted, and also waits for these groups, whether or not they
	// exist. An empty name is the default group.
	RetentionGroups []string
	// Namespace and Task are labels that consumers can pop by; empty is none.
	Namespace, Task string
	// MaxDeliveries is how often a group may receive a message before it is
	// dead-lettered, even if no consumer reported a failure. 0 is unlimited.
	MaxDeliveries int
	// CumulativeAck makes completing a message also complete the earlier messages
	// of its batch (HTTP: ackMode).
	CumulativeAck bool
	// If both DLQDisabled and DLQAfterRetriesDisabled are set, a message that exceeds
	// RetryLimit or MaxDeliveries is skipped without a dead letter. They are the
	// negations of Queen MQ's deadLetterQueue and dlqAfterMaxRetries. One flag cannot replace them, because
	// separate requests may set them, and each is reported as it was set.
	DLQDisabled, DLQAfterRetriesDisabled bool
	// RetentionDisabled suspends RetentionMs, RetentionBytes, RetentionGroups and DeleteCompleted.
	RetentionDisabled bool
	// RetryBackoff multiplies the retry delay with each further failure of a message. 0 and 1 keep
	// it constant. With a higher value, a RetryDelayMs of 0 stands for one second.
	RetryBackoff float64
	// RetryDelayMaxMs limits the retry delay. 0 stands for 90 days.
	RetryDelayMaxMs int64
	// RetryJitter shortens each retry delay by a random part of up to this many percent.
	RetryJitter int
	// Order is the order of the HTTP groups, unless a group's first pop says otherwise: OrderPartition, OrderKey or OrderNone.
	Order string
	// DeleteCompleted deletes a message, at any age, once the workers and every group that has read the queue have completed it.
	DeleteCompleted bool
	// DeleteIdlePartitionsSeconds deletes a partition that holds nothing and was not used for this long.
	// 0 keeps all partitions. A topic cannot have it.
	DeleteIdlePartitionsSeconds int
	// DedupQueueWide makes an id unique across all partitions (HTTP: dedupScope).
	DedupQueueWide bool
	// DedupUntilCompleted ends an id's window once all HTTP and share groups have finished its latest
	// message (HTTP: dedupUntil).
	DedupUntilCompleted bool
	// MaxLeased limits the messages that an HTTP group or share group holds at once. 0 is unlimited.
	MaxLeased int
	// MaxLeasedPerPartition is the same for each partition.
	MaxLeasedPerPartition int
	// MaxRate limits the jobs that an HTTP group or share group starts in any period, as in "10/s". Empty is unlimited.
	// MaxRatePerPartition is the same for each partition.
	MaxRate, MaxRatePerPartition string
	// ResultRetentionSeconds is how long the result of a job is kept.
	ResultRetentionSeconds int
	// HoldFailed holds a job after its last failure, instead of giving it up (HTTP: onLastFailure).
	HoldFailed bool
	// WorkerGroups names the groups that run the queue's jobs. Retention by consumption waits for these,
	// whether or not they exist. An empty name is the default group.
	WorkerGroups []string
	// DefaultBackoff means that nobody has set RetryDelayMs, RetryBackoff or RetryDelayMaxMs. See OptionsPatch.Complete.
	DefaultBackoff bool
	// DefaultDeliveries means that nobody has set MaxDeliveries, which then follows RetryLimit.
	DefaultDeliveries bool
	// HoldChosen means that somebody has set HoldFailed. Otherwise it follows the order.
	HoldChosen bool
}

// TopicConfig returns the text of a topic config that was set for this topic or,
// failing that, for the cluster.
func (o QueueOptions) TopicConfig(name string) (value string, ok bool) {
	value, ok = o.Configs[name]
	if ok || len(o.Configs) == 0 {
		return value, ok
	}
	value, ok = o.Configs[ClusterDefaultPrefix+name]
	return value, ok
}

// Validate returns an error that names the first invalid option and its allowed values.
func (o QueueOptions) Validate() error {
	if err := validateEachOption(&o); err != nil {
		return err
	}
	switch {
	case o.DedupSource != DedupSourceNone && o.DedupWindowSeconds == 0:
		return fmt.Errorf("%w: dedupSource (queen.dedup.source) is %q, which needs a deduplication window above 0; set a window, or set the source to none", ErrInvalidConfig, o.DedupSource)
	case o.CleanupCompact && o.DedupSource == DedupSourceKey:
		return ErrKeySourceWithCompaction
	case o.RetryBackoff > 0 && o.RetryBackoff < 1:
		return fmt.Errorf("%w: retryBackoff is %v, which would shorten the delay; use a factor of at least 1, such as 2", ErrInvalidConfig, o.RetryBackoff)
	case o.DeleteIdlePartitionsSeconds > 0 && o.DeleteIdlePartitionsSeconds < IdlePartitionSecondsMin:
		return fmt.Errorf("%w: deleteIdlePartitionsSeconds is %d, but a push may be retried for longer; use at least %d, or 0 to keep all partitions",
			ErrInvalidConfig, o.DeleteIdlePartitionsSeconds, IdlePartitionSecondsMin)
	case o.CompactionLagMaxMs < o.CompactionLagMinMs:
		return fmt.Errorf("%w: max.compaction.lag.ms is %d, must not be below min.compaction.lag.ms, which is %d", ErrInvalidConfig, o.CompactionLagMaxMs, o.CompactionLagMinMs)
	}
	return nil
}

// WindowUnset reports whether a topic still has the window 0 with which it was created. The first push with an id gives it the default window.
func (o QueueOptions) WindowUnset() bool {
	return o.WindowFrom == WindowKafka && o.DedupWindowSeconds == 0
}

// Storage returns the storage mode that was set for the queue.
func (o QueueOptions) Storage() string {
	return cmp.Or(o.Configs[StorageConfig], StorageDefault)
}

// KeyHash returns the hash of keys that was set for the topic.
func (o QueueOptions) KeyHash() string {
	return cmp.Or(o.Configs[KeyHashConfig], KeyHashDefault)
}

// LocalRetention returns how long segments stay in PostgreSQL before they move to the object
// store, according to local.retention.ms. A century stands for "always".
func (o QueueOptions) LocalRetention(byDefault time.Duration) time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	text, _ := o.TopicConfig("local.retention.ms")
	switch ms, err := strconv.ParseInt(text, 10, 64); {
	case err != nil || ms < -1:
		return byDefault
	case ms == -1 || ms > century.Milliseconds():
		return century
	default:
		return time.Duration(ms) * time.Millisecond
	}
}

// WindowFrom is the origin of a queue's deduplication window.
type WindowFrom string

// The sources of a window.
const (
	WindowDefault    WindowFrom = "default"    // never set, in a queue or in a topic that has had a push with an id
	WindowConfigured WindowFrom = "configured" // set explicitly
	WindowKafka      WindowFrom = "kafka"      // created by a Kafka client, with a window of 0
)

// OptionsPatch changes the QueueOptions fields of the same names. Nil fields are
// unspecified. It is applied under the queue's row lock, so concurrent merges lose no
// update.
type OptionsPatch struct {
	// Merge keeps the stored values of unspecified options. Otherwise they are reset to their
	// defaults.
	Merge bool
	// Existing returns ErrUnknownQueue instead of creating a missing queue. It requires Merge.
	Existing bool
	// New returns ErrQueueExists instead of changing an existing queue.
	New bool
	// Declare applies to an existing queue only the options whose values differ from those of the last declaration, and
	// returns ErrQueueExists if that changes nothing. It converts a queue whose kind and options nobody has chosen, and keeps its messages.
	// It returns ErrQueueConflict if the queue was made as something else, or if its readers rule a conversion out.
	// With New as well, it returns ErrQueueConflict instead of changing an option. It requires Merge.
	Declare bool
	// AsTopic makes a declaration leave the kind of an existing queue alone. It requires Existing.
	AsTopic bool
	// Converting accepts another order although groups keep the present one, because the caller converts them next.
	// Otherwise that is an ErrQueueConflict.
	Converting bool
	// Validate returns the result without storing it.
	Validate bool
	// IgnoreStorageLimit is as in NewQueue.
	IgnoreStorageLimit bool

	DedupWindowSeconds *int
	// WindowFrom is the origin of DedupWindowSeconds, if that is set. The default is
	// WindowConfigured.
	WindowFrom                WindowFrom
	DedupSource               *string
	DedupMaxIDs               *int64
	MaxMessageBytes           *int
	RetentionMs               *int64
	RetentionBytes            *int64
	CompletedRetentionSeconds *int
	LogAppendTime             *bool
	TimestampBeforeMaxMs      *int64
	TimestampAfterMaxMs       *int64
	LeaseSeconds, RetryLimit  *int
	RetryDelayMs              *int64
	DelaySeconds              *int
	RetentionGroups           *[]string
	Namespace, Task           *string
	CleanupDelete             *bool
	CleanupCompact            *bool
	CompactionLagMinMs        *int64
	CompactionLagMaxMs        *int64
	TombstoneRetentionMs      *int64
	DirtyRatioMin             *float64
	Compression               *string
	// Configs sets topic configs by name. A nil value deletes the config.
	Configs map[string]*string

	MaxDeliveries           *int
	CumulativeAck           *bool
	DLQDisabled             *bool
	DLQAfterRetriesDisabled *bool
	RetentionDisabled       *bool

	RetryBackoff    *float64
	RetryDelayMaxMs *int64
	RetryJitter     *int
	Order           *string
	DeleteCompleted *bool

	DeleteIdlePartitionsSeconds *int
	DedupQueueWide              *bool
	DedupUntilCompleted         *bool
	MaxLeased                   *int
	HoldFailed                  *bool
	WorkerGroups                *[]string

	MaxLeasedPerPartition        *int
	MaxRate, MaxRatePerPartition *string
	ResultRetentionSeconds       *int

	// Complete sets these.
	DefaultBackoff, DefaultDeliveries, HoldChosen *bool

	Preset     string   // the name of the preset that the patch includes, if any
	FromPreset []string // the fields that the preset has set, and not the user
}

// PresetSets reports whether a field of the patch comes from its preset.
func (p *OptionsPatch) PresetSets(field string) bool { return slices.Contains(p.FromPreset, field) }

// Complete returns the patch with the changes that keep the defaults in base from overriding it. A chosen delay
// neither grows nor is capped by default, and the default limit on deliveries leaves room for a chosen retry limit.
// A preset does not end the order by key, and that order holds a failed job by default. A patch that is complete stays as it is.
func (p OptionsPatch) Complete(base *QueueOptions) OptionsPatch {
	if p.DefaultBackoff != nil {
		return p
	}
	if p.PresetSets("Order") && base.Order == OrderKey {
		p.Order = new(OrderKey)
	}
	chosen := p.RetryDelayMs != nil || p.RetryBackoff != nil
	p.DefaultBackoff = new(base.DefaultBackoff && !chosen && p.RetryDelayMaxMs == nil)
	if base.DefaultBackoff && chosen {
		p.RetryBackoff, p.RetryDelayMaxMs = cmp.Or(p.RetryBackoff, new(0.0)), cmp.Or(p.RetryDelayMaxMs, new(int64(0)))
	}
	p.DefaultDeliveries = new(base.DefaultDeliveries && p.MaxDeliveries == nil)
	if *p.DefaultDeliveries && p.RetryLimit != nil {
		p.MaxDeliveries = new(DefaultDeliveriesFor(*p.RetryLimit))
	}
	// A value other than the default was chosen, or is that of a queue from before release 0.9.0.
	p.HoldChosen = new(base.HoldChosen || p.HoldFailed != nil || base.HoldFailed != base.holdsByDefault())
	patched := *base
	applyFields(&patched, &p)
	if !*p.HoldChosen && patched.holdsByDefault() != base.HoldFailed {
		p.HoldFailed = new(patched.holdsByDefault())
	}
	return p
}

// holdsByDefault returns the default of HoldFailed. A key's next job must not run as if the failed one had succeeded,
// unless the options ask to skip such a job.
func (o *QueueOptions) holdsByDefault() bool {
	return o.Order == OrderKey && (!o.DLQDisabled || !o.DLQAfterRetriesDisabled)
}

// Apply returns the patched options. For a new queue, pass its defaults as stored too.
func (p OptionsPatch) Apply(stored, defaults QueueOptions) QueueOptions {
	o := defaults
	if p.Merge {
		o = stored
	}
	p = p.Complete(&o)
	if p.DedupWindowSeconds != nil {
		o.WindowFrom = cmp.Or(p.WindowFrom, WindowConfigured)
	}
	applyFields(&o, &p)
	o.Configs = maps.Clone(o.Configs)
	for name, v := range p.Configs {
		if v == nil {
			delete(o.Configs, name)
			continue
		}
		if o.Configs == nil {
			o.Configs = map[string]string{}
		}
		o.Configs[name] = *v
	}
	return o
}

var applyFields = FieldCopier[QueueOptions, OptionsPatch]("WindowFrom", "Configs")

// Configured is the result of a configure request.
type Configured struct {
	Queue     Queue        // after the change
	Before    QueueOptions // read under the same row lock; the defaults if Created
	Created   bool         // the queue did not exist, or only as an unused auto-created topic
	Converted bool         // a declaration has changed a queue that nobody had configured
	// Redeclared has the keys of the settings that a declaration has changed in any other queue.
	Redeclared []string
}

// Deletion is what retention would delete at once.
type Deletion struct {
	Messages   int64
	Unfinished int64 // at most this many of them are not yet completed by all groups
	Bytes      int64
}

// String describes the deletion, beginning with the verb.
func (d Deletion) String() string {
	text := fmt.Sprintf("permanently deletes about %s (%s)", english.Plural(int(d.Messages), "message", ""), humanize.Bytes(uint64(d.Bytes)))
	if d.Unfinished == 0 {
		return text + ", which all groups have completed"
	}
	return fmt.Sprintf("%s, including up to %d that a group has yet to complete or that no group has read", text, d.Unfinished)
}
