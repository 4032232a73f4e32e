package enginetest

import (
	"testing"

	"queenmq/queen"
)

// CompactedTopic creates a topic that is always eligible for compaction.
func CompactedTopic(t *testing.T, e *Broker, name string, change ...func(*queen.QueueOptions)) {
	t.Helper()
	o := queen.TopicOptions()
	o.CleanupDelete, o.CleanupCompact, o.DirtyRatioMin = false, true, 0
	o.Configs = map[string]string{"segment.bytes": "14"} // spares only the last segment
	for _, f := range change {
		f(&o)
	}
	if _, err := e.CreateQueue(t.Context(), queen.NewQueue{Name: name, Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
}

// LookUpQueue looks up one queue by name.
func LookUpQueue(t *testing.T, e *Broker, name string) queen.QueueAnswer {
	t.Helper()
	got, err := e.Queues(t.Context(), []queen.QueueRef{{Name: name}})
	if err != nil {
		t.Fatal(err)
	}
	return got[0]
}

// RetryAtOnce creates a queue, or changes one, so that a failed message returns without a delay.
func RetryAtOnce(t *testing.T, e *Broker, queue string) {
	t.Helper()
	if _, err := e.Configure(t.Context(), queue, queen.OptionsPatch{Merge: true, RetryDelayMs: new(int64(0))}); err != nil {
		t.Fatal(err)
	}
}

// CreateTopic creates a topic with a fixed number of partitions. It stores repeated ids, and retries a failed
// message three times at once.
func CreateTopic(t *testing.T, e *Broker, name string, partitions int) {
	t.Helper()
	plain := queen.OptionsPatch{
		Merge: true, DedupWindowSeconds: new(0), DedupQueueWide: new(false), RetryLimit: new(3), RetryDelayMs: new(int64(0)), MaxDeliveries: new(0),
	}
	o := plain.Apply(queen.TopicOptions(), queen.TopicOptions())
	_, err := e.CreateQueue(t.Context(), queen.NewQueue{Name: name, Partitions: partitions, Options: o})
	if err != nil {
		t.Fatal(err)
	}
}

// At returns a reference to a partition.
func At(queue string, partition int32) queen.PartitionRef {
	return queen.PartitionRef{Queue: queen.QueueRef{Name: queue}, Number: partition}
}
