package queen

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/queueopt"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	QueueOptions = queentype.QueueOptions
	WindowFrom   = queentype.WindowFrom
	OptionsPatch = queentype.OptionsPatch
	Configured   = queentype.Configured
)

// The defaults, values and limits of queue options.
const (
	// CompressionProducer as QueueOptions.Compression stores batches as they were sent.
	CompressionProducer       = model.CompressionProducer
	DefaultDedupWindowSeconds = model.DefaultDedupWindowSeconds
	DefaultMaxMessageBytes    = model.DefaultMaxMessageBytes // Apache Kafka's default
	DefaultRetentionMs        = model.DefaultRetentionMs
	DefaultLeaseSeconds       = model.DefaultLeaseSeconds
	DefaultRetryLimit         = model.DefaultRetryLimit
	// DefaultTimestampAfterMaxMs is an hour, as in Apache Kafka since 4.0.
	DefaultTimestampAfterMaxMs  = model.DefaultTimestampAfterMaxMs
	TopicRetentionMs            = model.TopicRetentionMs
	DefaultTombstoneRetentionMs = model.DefaultTombstoneRetentionMs // Apache Kafka's delete.retention.ms
	DefaultDirtyRatioMin        = model.DefaultDirtyRatioMin        // Apache Kafka's min.cleanable.dirty.ratio
	WindowDefault               = queentype.WindowDefault           // created by a push and never configured
	WindowConfigured            = queentype.WindowConfigured        // set explicitly
	WindowKafka                 = queentype.WindowKafka             // created by a Kafka client, with a window of 0
	DedupSourceNone             = model.DedupSourceNone
	DedupSourceKey              = model.DedupSourceKey
	DedupSourceHeader           = model.DedupSourceHeader // followed by the header's name
	// RetentionGroupsMax limits the length of QueueOptions.RetentionGroups.
	RetentionGroupsMax = model.RetentionGroupsMax
	MessageBytesMin    = model.MessageBytesMin
	MessageBytesMax    = model.MessageBytesMax
)

// DefaultOptions returns the defaults of a queue created through the native API.
func DefaultOptions() QueueOptions { return queueopt.DefaultOptions() }

// TopicOptions returns the defaults of a topic created by a Kafka client. Deduplication is
// off, because records carry no id by default and generated ids never repeat.
func TopicOptions() QueueOptions { return queueopt.TopicOptions() }

// ValidateDedupSource checks a value for QueueOptions.DedupSource.
func ValidateDedupSource(s string) error { return model.ValidateDedupSource(s) }
