package queueopt

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// DefaultOptions returns the defaults of a queue created through the native API.
func DefaultOptions() queentype.QueueOptions { return defaultOptions }

var defaultOptions = func() queentype.QueueOptions {
	p := queentype.OptionsPatch{WindowFrom: queentype.WindowDefault, DefaultBackoff: new(true), DefaultDeliveries: new(true)}
	for _, o := range Options {
		if o.Default != nil {
			o.Set(&p, o.Default)
		}
	}
	return p.Apply(queentype.QueueOptions{}, queentype.QueueOptions{})
}()

// offOptions is the defaults without retry delays. An option that has its value from here does nothing.
var offOptions = func() queentype.QueueOptions {
	o := defaultOptions
	o.RetryDelayMs, o.RetryBackoff, o.RetryDelayMaxMs = 0, 0, 0
	return o
}()

// MarkChosen records which defaults a caller has replaced in a copy of DefaultOptions or TopicOptions.
func MarkChosen(o *queentype.QueueOptions) {
	d := &defaultOptions
	o.DefaultBackoff = o.DefaultBackoff && o.RetryDelayMs == d.RetryDelayMs && o.RetryBackoff == d.RetryBackoff && o.RetryDelayMaxMs == d.RetryDelayMaxMs
	o.DefaultDeliveries = o.DefaultDeliveries && (o.MaxDeliveries == d.MaxDeliveries || o.MaxDeliveries == model.DefaultDeliveriesFor(o.RetryLimit))
	if o.DefaultDeliveries {
		o.MaxDeliveries = model.DefaultDeliveriesFor(o.RetryLimit)
	}
}

// TopicOptions returns the defaults of a topic created by a Kafka client. Deduplication is
// off until a push has an id, because records carry none by default and generated ids never repeat.
func TopicOptions() queentype.QueueOptions {
	o := DefaultOptions()
	o.DedupWindowSeconds, o.WindowFrom = 0, queentype.WindowKafka
	o.DedupQueueWide = true // writers hash a key to different partitions
	o.RetentionMs = model.TopicRetentionMs
	return o
}
