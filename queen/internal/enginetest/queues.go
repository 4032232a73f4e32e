package enginetest

import (
	"testing"

	"queenmq/queen/queentype"
)

// CompactedTopic creates a topic that is always eligible for compaction.
func CompactedTopic(t *testing.T, e *Broker, name string, change ...func(*queentype.QueueOptions)) {
	t.Helper()
	o := queentype.TopicOptions()
	o.CleanupDelete, o.CleanupCompact, o.DirtyRatioMin = false, true, 0
	o.Configs = map[string]string{"segment.bytes": "14"} // spares only the last segment
	for _, f := range change {
		f(&o)
	}
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
}

// LookUpQueue looks up one queue by name.
func LookUpQueue(t *testing.T, e *Broker, name string) queentype.QueueAnswer {
	t.Helper()
	got, err := e.Queues(t.Context(), []queentype.QueueRef{{Name: name}})
	if err != nil {
		t.Fatal(err)
	}
	return got[0]
}

// RetryAtOnce creates a queue, or changes one, so that a failed message returns without a delay.
func RetryAtOnce(t *testing.T, e *Broker, queue string) {
	t.Helper()
	if _, err := e.Configure(t.Context(), queue, queentype.OptionsPatch{Merge: true, RetryDelayMs: new(int64(0))}); err != nil {
		t.Fatal(err)
	}
}

// CreateTopic creates a topic with a fixed number of partitions. It stores repeated ids, and retries a failed
// message three times at once.
func CreateTopic(t *testing.T, e *Broker, name string, partitions int) {
	t.Helper()
	plain := queentype.OptionsPatch{
		Merge: true, DedupWindowSeconds: new(0), DedupQueueWide: new(false), RetryLimit: new(3), RetryDelayMs: new(int64(0)), MaxDeliveries: new(0),
	}
	o := plain.Apply(queentype.TopicOptions(), queentype.TopicOptions())
	_, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: partitions, Options: o})
	if err != nil {
		t.Fatal(err)
	}
}

// At returns a reference to a partition.
func At(queue string, partition int32) queentype.PartitionRef {
	return queentype.PartitionRef{Queue: queentype.QueueRef{Name: queue}, Number: partition}
}
