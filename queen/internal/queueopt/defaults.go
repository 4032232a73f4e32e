package queueopt

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// DefaultOptions returns the defaults of a queue created through the native API.
func DefaultOptions() queentype.QueueOptions { return defaultOptions }

var defaultOptions = func() queentype.QueueOptions {
	p := queentype.OptionsPatch{WindowFrom: queentype.WindowDefault}
	for _, o := range Options {
		if o.Default != nil {
			o.Set(&p, o.Default)
		}
	}
	return p.Apply(queentype.QueueOptions{}, queentype.QueueOptions{})
}()

// TopicOptions returns the defaults of a topic created by a Kafka client. Deduplication is
// off, because records carry no id by default and generated ids never repeat.
func TopicOptions() queentype.QueueOptions {
	o := DefaultOptions()
	o.DedupWindowSeconds, o.WindowFrom = 0, queentype.WindowKafka
	o.RetentionMs = model.TopicRetentionMs
	return o
}
