package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
)

// QueueOptions are the configurable columns of a queue. The JSON names are the column names. A new
// option must also be added to queue_options_set and QueuePatch.
type QueueOptions struct {
	DedupWindowSeconds        int    `json:"dedup_window_seconds"`
	WindowFrom                string `json:"window_from"`   // "default", "configured" or "kafka"
	DedupSource               string `json:"dedup_source"`  // the source of a Kafka record's id: "none", "key" or "header:NAME"
	DedupMaxIDs               int64  `json:"dedup_max_ids"` // limits the dedup window to this many offsets
	MaxMessageBytes           int    `json:"max_message_bytes"`
	RetentionMs               int64  `json:"retention_ms"`
	RetentionBytes            int64  `json:"retention_bytes"`
	CompletedRetentionSeconds int    `json:"completed_retention_seconds"`
	LogAppendTime             bool   `json:"log_append_time"`
	TimestampBeforeMaxMs      int64  `json:"timestamp_before_max_ms"`
	TimestampAfterMaxMs       int64  `json:"timestamp_after_max_ms"`
	// The cleanup policy: delete expired records, remove superseded records, or both.
	CleanupDelete        bool    `json:"cleanup_delete"`
	CleanupCompact       bool    `json:"cleanup_compact"`
	CompactionLagMinMs   int64   `json:"compaction_lag_min_ms"`
	CompactionLagMaxMs   int64   `json:"compaction_lag_max_ms"`
	TombstoneRetentionMs int64   `json:"tombstone_retention_ms"`
	DirtyRatioMin        float64 `json:"dirty_ratio_min"`
	Compression          string  `json:"compression"` // the codec of stored Kafka batches; "producer" keeps them as sent
	// Configs are the topic configs set by name through Kafka, as text; never nil
	// when read.
	Configs      map[string]string `json:"configs"`
	LeaseSeconds int               `json:"lease_seconds"`
	RetryLimit   int               `json:"retry_limit"`
	RetryDelayMs int64             `json:"retry_delay_ms"`
	DelaySeconds int               `json:"delay_seconds"`
	// RetentionGroups lets retention delete the messages that all these groups have completed. It
	// is never nil when read.
	RetentionGroups []string `json:"retention_groups"`
	// Namespace and Task are optional labels.
	Namespace string `json:"namespace"`
	Task      string `json:"task"`

	MaxDeliveries           int  `json:"max_deliveries"`
	CumulativeAck           bool `json:"cumulative_ack"`
	DLQDisabled             bool `json:"dlq_disabled"`
	DLQAfterRetriesDisabled bool `json:"dlq_after_retries_disabled"`
	RetentionDisabled       bool `json:"retention_disabled"`

	RetryBackoff    float64 `json:"retry_backoff"`
	RetryDelayMaxMs int64   `json:"retry_delay_max_ms"`
	RetryJitter     int     `json:"retry_jitter"`
	Unordered       bool    `json:"unordered"`
	DeleteCompleted bool    `json:"delete_completed"`

	DeleteIdlePartitionsSeconds int  `json:"delete_idle_partitions_seconds"`
	DedupQueueWide              bool `json:"dedup_queue_wide"`
	DedupUntilCompleted         bool `json:"dedup_until_completed"`
	MaxLeased                   int  `json:"max_leased"`

	KeyOrder   bool `json:"key_order"`
	HoldFailed bool `json:"hold_failed"`

	MaxLeasedPerPartition  int `json:"max_leased_per_partition"`
	RateStarts             int `json:"max_rate"`
	RateSeconds            int `json:"max_rate_seconds"`
	PartitionRateStarts    int `json:"partition_rate"`
	PartitionRateSeconds   int `json:"partition_rate_seconds"`
	ResultRetentionSeconds int `json:"result_retention_seconds"`

	// WorkerGroups is never nil when read.
	WorkerGroups []string `json:"worker_groups"`

	// These are set while nobody has chosen the retry delays, or MaxDeliveries.
	DefaultBackoff    bool `json:"default_backoff"`
	DefaultDeliveries bool `json:"default_deliveries"`

	HoldChosen bool `json:"hold_chosen"` // somebody has set HoldFailed
}

// DedupMaxIDsNone as QueueOptions.DedupMaxIDs sets no limit.
const DedupMaxIDsNone = math.MaxInt64

// DefaultQueueOptions returns the options of an unconfigured HTTP queue, as queue_insert stores them.
func DefaultQueueOptions() QueueOptions {
	return QueueOptions{
		DedupWindowSeconds: 3600,
		WindowFrom:         "default",
		DedupSource:        "none",
		DedupMaxIDs:        DedupMaxIDsNone,
		MaxMessageBytes:    1048588, // Kafka's max.message.bytes
		RetentionMs:        -1,      // everything is kept
		RetentionBytes:     -1,

		TimestampBeforeMaxMs: math.MaxInt64,
		TimestampAfterMaxMs:  3_600_000, // Kafka's message.timestamp.after.max.ms

		CleanupDelete:        true,
		CompactionLagMaxMs:   math.MaxInt64,
		TombstoneRetentionMs: 86_400_000, // Kafka's delete.retention.ms
		DirtyRatioMin:        0.5,
		Compression:          "producer",

		LeaseSeconds:    300,
		RetentionGroups: []string{},
		WorkerGroups:    []string{},

		RetryLimit: 8, RetryDelayMs: 1000, RetryBackoff: 2, RetryDelayMaxMs: 60_000, DefaultBackoff: true,
		MaxDeliveries: 20, DefaultDeliveries: true,
		ResultRetentionSeconds: 86_400,

		Configs: map[string]string{},
	}
}

// QueuePatch lists the options that Configure sets. A nil field is omitted; see ConfigureMode.
type QueuePatch struct {
	DedupWindowSeconds        *int    `json:"dedup_window_seconds,omitempty"`
	WindowFrom                *string `json:"window_from,omitempty"`
	DedupSource               *string `json:"dedup_source,omitempty"`
	DedupMaxIDs               *int64  `json:"dedup_max_ids,omitempty"`
	MaxMessageBytes           *int    `json:"max_message_bytes,omitempty"`
	RetentionMs               *int64  `json:"retention_ms,omitempty"`
	RetentionBytes            *int64  `json:"retention_bytes,omitempty"`
	CompletedRetentionSeconds *int    `json:"completed_retention_seconds,omitempty"`
	LogAppendTime             *bool   `json:"log_append_time,omitempty"`
	TimestampBeforeMaxMs      *int64  `json:"timestamp_before_max_ms,omitempty"`
	TimestampAfterMaxMs       *int64  `json:"timestamp_after_max_ms,omitempty"`
	Namespace                 *string `json:"namespace,omitempty"`
	Task                      *string `json:"task,omitempty"`

	CleanupDelete        *bool    `json:"cleanup_delete,omitempty"`
	CleanupCompact       *bool    `json:"cleanup_compact,omitempty"`
	CompactionLagMinMs   *int64   `json:"compaction_lag_min_ms,omitempty"`
	CompactionLagMaxMs   *int64   `json:"compaction_lag_max_ms,omitempty"`
	TombstoneRetentionMs *int64   `json:"tombstone_retention_ms,omitempty"`
	DirtyRatioMin        *float64 `json:"dirty_ratio_min,omitempty"`
	Compression          *string  `json:"compression,omitempty"`

	LeaseSeconds *int   `json:"lease_seconds,omitempty"`
	RetryLimit   *int   `json:"retry_limit,omitempty"`
	RetryDelayMs *int64 `json:"retry_delay_ms,omitempty"`
	DelaySeconds *int   `json:"delay_seconds,omitempty"`
	// RetentionGroups is omitted if nil. An empty list clears the option.
	RetentionGroups *[]string `json:"retention_groups,omitempty"`
	// Configs sets topic configs by name. A nil value removes the config.
	Configs map[string]*string `json:"-"`

	MaxDeliveries           *int  `json:"max_deliveries,omitempty"`
	CumulativeAck           *bool `json:"cumulative_ack,omitempty"`
	DLQDisabled             *bool `json:"dlq_disabled,omitempty"`
	DLQAfterRetriesDisabled *bool `json:"dlq_after_retries_disabled,omitempty"`
	RetentionDisabled       *bool `json:"retention_disabled,omitempty"`

	RetryBackoff    *float64 `json:"retry_backoff,omitempty"`
	RetryDelayMaxMs *int64   `json:"retry_delay_max_ms,omitempty"`
	RetryJitter     *int     `json:"retry_jitter,omitempty"`
	Unordered       *bool    `json:"unordered,omitempty"`
	DeleteCompleted *bool    `json:"delete_completed,omitempty"`

	DeleteIdlePartitionsSeconds *int      `json:"delete_idle_partitions_seconds,omitempty"`
	DedupQueueWide              *bool     `json:"dedup_queue_wide,omitempty"`
	DedupUntilCompleted         *bool     `json:"dedup_until_completed,omitempty"`
	MaxLeased                   *int      `json:"max_leased,omitempty"`
	KeyOrder                    *bool     `json:"key_order,omitempty"`
	HoldFailed                  *bool     `json:"hold_failed,omitempty"`
	WorkerGroups                *[]string `json:"worker_groups,omitempty"`

	MaxLeasedPerPartition  *int `json:"max_leased_per_partition,omitempty"`
	RateStarts             *int `json:"max_rate,omitempty"`
	RateSeconds            *int `json:"max_rate_seconds,omitempty"`
	PartitionRateStarts    *int `json:"partition_rate,omitempty"`
	PartitionRateSeconds   *int `json:"partition_rate_seconds,omitempty"`
	ResultRetentionSeconds *int `json:"result_retention_seconds,omitempty"`

	DefaultBackoff    *bool  `json:"default_backoff,omitempty"`
	DefaultDeliveries *bool  `json:"default_deliveries,omitempty"`
	HoldChosen        *bool  `json:"hold_chosen,omitempty"`
	Intent            Intent `json:"intent,omitempty"`
	// Declared replaces QueueRow.Declared, unless it is nil.
	Declared map[string]string `json:"declared,omitzero"`

	// CheckOrder makes Configure return ErrNotFound if a group would have to be converted; see misordered_groups.
	CheckOrder bool `json:"-"`

	// Seen, unless it is nil, is the row from which the patch was derived. Configure returns ErrNotFound if
	// its options, ID, Fixed, Intent or Declared have changed. For a missing queue, pass a row with only DefaultQueueOptions.
	Seen *QueueRow `json:"-"`
}

// ErrSourceOrCompact means that a queue would have both the dedup source "key" and compaction.
var ErrSourceOrCompact = errors.New("the record key cannot be the ID in a compacted queue")

// ErrSourceNeedsWindow means that a queue would have a dedup source but no dedup window.
var ErrSourceNeedsWindow = errors.New("a record ID source requires a deduplication window")

// errTopicKeepsPartitions means that a topic would delete idle partitions.
var errTopicKeepsPartitions = errors.New("a topic cannot delete idle partitions")

// ConfigureMode says how Configure treats omitted options and a missing queue.
type ConfigureMode int

// The modes of Configure.
const (
	ConfigureReplace  ConfigureMode = iota // omitted options are reset; a missing queue is created
	ConfigureMerge                         // omitted options are kept; a missing queue is created
	ConfigureExisting                      // omitted options are kept; a missing queue is ErrNotFound
	ConfigureUnused                        // an unused auto-created topic is configured like a new queue; any other is ErrNotFound
	ConfigureConvert                       // the same for a topic that may have records
)

var configureModes = map[ConfigureMode]string{
	ConfigureReplace: "replace", ConfigureMerge: "merge", ConfigureExisting: "existing", ConfigureUnused: "unused", ConfigureConvert: "convert",
}

// Configure applies a patch under the queue's row lock. It returns the row after and before the
// change, and whether it created the queue. For a new queue, before holds the defaults. If the
// patch sets the dedup window but not WindowFrom, WindowFrom becomes "configured". A retry with the
// same call id returns the first attempt's result.
func (db *DB) Configure(ctx context.Context, call uuid.UUID, name string, p QueuePatch, mode ConfigureMode) (after, before QueueRow, created bool, err error) {
	if p.DedupWindowSeconds != nil && p.WindowFrom == nil {
		configured := "configured"
		p.WindowFrom = &configured
	}
	options, err := json.Marshal(p)
	if err == nil && (mode == ConfigureReplace || mode == ConfigureUnused || mode == ConfigureConvert) {
		options, err = withDefaults(options)
	}
	if err != nil {
		return QueueRow{}, QueueRow{}, false, fmt.Errorf("configure queue: %w", err)
	}
	if p.Configs == nil {
		p.Configs = map[string]*string{}
	}
	var seen *seenColumns
	if p.Seen != nil {
		seen = &seenColumns{p.Seen.withoutNulls(), p.Seen.ID, p.Seen.Fixed, p.Seen.Intent, p.Seen.Declared}
	}
	type change struct {
		After, Before QueueRow
		Created       bool
	}
	c, err := found(query[*change](ctx, db, queueConfigureSQL, namedArgs{
		{"call", call},
		{"name", name},
		{"mode", configureModes[mode]},
		{"options", json.RawMessage(options)},
		{"configs", p.Configs},
		{"seen", seen},
		{"check_order", p.CheckOrder},
	}))
	return c.After, c.Before, c.Created, optionsError(err)
}

// seenColumns is the parameter p_seen of queue_configure. The row's version would not do: it also changes with
// each new partition, and can recur in a new database epoch.
type seenColumns struct {
	QueueOptions
	ID       int64             `json:"id,omitempty"`
	Fixed    bool              `json:"fixed"`
	Intent   Intent            `json:"intent,omitempty"`
	Declared map[string]string `json:"declared,omitzero"`
}

// withDefaults adds the default of each option that the JSON form of a patch omits.
func withDefaults(patch []byte) ([]byte, error) {
	defaults, err := json.Marshal(DefaultQueueOptions())
	var columns map[string]json.RawMessage
	if err := cmp.Or(err, json.Unmarshal(defaults, &columns)); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(patch, &columns); err != nil {
		return nil, err
	}
	return json.Marshal(columns)
}

// optionsError maps violations of the constraints on queue options to their errors.
func optionsError(err error) error {
	var pe *pgconn.PgError
	if !errors.As(err, &pe) {
		return err
	}
	switch pe.ConstraintName {
	case "queues_source_needs_window":
		return fmt.Errorf("%w: %w", ErrSourceNeedsWindow, err)
	case "queues_topic_keeps_partitions":
		return fmt.Errorf("%w: %w", errTopicKeepsPartitions, err)
	case "queues_source_or_compact":
		return fmt.Errorf("%w: %w", ErrSourceOrCompact, err)
	}
	return err
}

// TopicDefault is the cluster-wide default of one topic config.
type TopicDefault struct {
	Value   string     `json:"value"`   // as it was set
	Options QueuePatch `json:"options"` // the columns that enforce Value
	Builtin QueuePatch `json:"builtin"` // the same columns at their built-in default
}

// TopicDefaults returns the values of the cluster-wide defaults by topic config name.
func (db *DB) TopicDefaults(ctx context.Context) (map[string]string, error) {
	return only(query[map[string]string](ctx, db, topicDefaultsSQL, nil))
}

// SetTopicDefaults changes cluster-wide defaults and the topics that inherit them. A
// nil entry removes a default. Retries with the same call id take effect once.
func (db *DB) SetTopicDefaults(ctx context.Context, call uuid.UUID, changes map[string]*TopicDefault) error {
	_, err := query[int64](ctx, db, topicDefaultsSetSQL, namedArgs{{"call", call}, {"changes", changes}})
	return optionsError(err)
}

// ConfigureTarget is a queue whose options are about to change.
type ConfigureTarget struct {
	Queue       QueueRow
	Unused      bool // it is an auto-created topic that nobody has used
	ReadByKafka bool // a Kafka group reads its named partitions
}

// QueueToConfigure returns a queue, or ErrNotFound. topic has the options of an auto-created topic.
func (db *DB) QueueToConfigure(ctx context.Context, name string, topic QueueOptions) (ConfigureTarget, error) {
	return only(query[ConfigureTarget](ctx, db, queueToConfigureSQL, namedArgs{{"name", name}, {"topic", topic}}))
}
