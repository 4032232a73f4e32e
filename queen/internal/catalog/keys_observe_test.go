package catalog

import (
	"fmt"
	"testing"

	"queenmq/queen/queentype"
)

func partitionOf(queue int64) *Partition {
	q := &Queue{ID: queue}
	q.Desc.Store(&queentype.Queue{Fixed: true, Partitions: 6})
	q.Routing.Store(&Routing{Count: 6})
	return &Partition{Queue: q}
}

func TestNotesDoNotGrowWithTheTraffic(t *testing.T) {
	svc, p, key := NewKeyCheck(KeyCheckConfig{}), partitionOf(1), []byte("k")
	noted := 0
	for i := range 20_000 {
		if ok := svc.Note(p, KeyWriter{Software: fmt.Sprint(i % 50)}, key); ok {
			noted++
		}
		svc.Note(partitionOf(int64(i+2)), RoutedPushes, key)
	}
	allocations := testing.AllocsPerRun(100, func() { svc.Note(p, KeyWriter{Software: "1"}, key) })
	if noted != writersMax*recordsPerWriter || len(svc.notes) != queuesMax || allocations > 0 {
		t.Errorf("%d keys, %d queues, %v allocations without budget", noted, len(svc.notes), allocations)
	}
}

// BenchmarkWants measures what each Kafka batch costs once its writer's budget is used up.
func BenchmarkWants(b *testing.B) {
	svc, p, w := NewKeyCheck(KeyCheckConfig{}), partitionOf(1), KeyWriter{ClientID: "producer-1", Software: "apache-kafka-java"}
	for range recordsPerWriter {
		svc.Note(p, w, nil)
	}
	for b.Loop() {
		svc.Wants(p.Queue, w)
	}
}

func TestAQueueWithoutNewKeysCostsNoQuery(t *testing.T) {
	t.Parallel()
	svc := NewKeyCheck(KeyCheckConfig{}) // a query would panic
	svc.Note(partitionOf(1), KeyWriter{}, nil)
	if err := svc.Round(t.Context(), exchangeEvery); err != nil || len(svc.notes) > 0 {
		t.Errorf("%v, %d queues remain", err, len(svc.notes))
	}
}
