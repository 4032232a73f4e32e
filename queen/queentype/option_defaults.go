package queentype

// CompressionProducer as QueueOptions.Compression stores batches as they were sent.
const CompressionProducer = "producer"

// The default options. TopicOptions overrides the window and the retention.
const (
	DefaultDedupWindowSeconds       = 3600
	DefaultMaxMessageBytes          = 1_048_588 // Apache Kafka's default
	DefaultRetentionMs        int64 = -1
	DefaultLeaseSeconds             = 300
	// A message that keeps failing is tried 9 times in about 3 minutes.
	DefaultRetryLimit      = 8
	DefaultRetryDelayMs    = 1000
	DefaultRetryBackoff    = 2.0
	DefaultRetryDelayMaxMs = 60_000
	DefaultMaxDeliveries   = 20

	DefaultResultRetentionSeconds = 24 * 3600
	// DefaultTimestampAfterMaxMs is an hour, as in Apache Kafka since 4.0.
	DefaultTimestampAfterMaxMs int64 = 3_600_000
	TopicRetentionMs           int64 = 7 * 24 * 3600 * 1000

	DefaultTombstoneRetentionMs int64   = 24 * 3600 * 1000 // Apache Kafka's delete.retention.ms
	DefaultDirtyRatioMin        float64 = 0.5              // Apache Kafka's min.cleanable.dirty.ratio
)

// DefaultDeliveriesFor returns the default of MaxDeliveries, which leaves room for all retries and for some crashes.
func DefaultDeliveriesFor(retryLimit int) int {
	n := max(DefaultMaxDeliveries, retryLimit+DefaultMaxDeliveries-DefaultRetryLimit)
	if n > RetryLimitMax {
		return 0
	}
	return n
}

// The values of QueueOptions.DedupSource.
const (
	DedupSourceNone   = "none"
	DedupSourceKey    = "key"
	DedupSourceHeader = "header:" // followed by the header's name
)

// DefaultOptions returns the defaults of a queue created through the native API.
func DefaultOptions() QueueOptions { return defaultOptions }

var defaultOptions = func() QueueOptions {
	p := OptionsPatch{WindowFrom: WindowDefault, DefaultBackoff: new(true), DefaultDeliveries: new(true)}
	for _, o := range Options {
		if o.Default != nil {
			o.Set(&p, o.Default)
		}
	}
	return p.Apply(QueueOptions{}, QueueOptions{})
}()

// MarkChosen records which defaults a caller has replaced in a copy of DefaultOptions or TopicOptions.
func MarkChosen(o *QueueOptions) {
	d := &defaultOptions
	o.DefaultBackoff = o.DefaultBackoff && o.RetryDelayMs == d.RetryDelayMs && o.RetryBackoff == d.RetryBackoff && o.RetryDelayMaxMs == d.RetryDelayMaxMs
	o.DefaultDeliveries = o.DefaultDeliveries && (o.MaxDeliveries == d.MaxDeliveries || o.MaxDeliveries == DefaultDeliveriesFor(o.RetryLimit))
	if o.DefaultDeliveries {
		o.MaxDeliveries = DefaultDeliveriesFor(o.RetryLimit)
	}
}

// TopicOptions returns the defaults of a topic created by a Kafka client. Deduplication is
// off until a push has an id, because records carry none by default and generated ids never repeat.
func TopicOptions() QueueOptions {
	o := DefaultOptions()
	o.DedupWindowSeconds, o.WindowFrom = 0, WindowKafka
	o.DedupQueueWide = true // writers hash a key to different partitions
	o.RetentionMs = TopicRetentionMs
	return o
}
