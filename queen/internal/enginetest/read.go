package enginetest

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
)

// FetchAll returns all messages of a partition.
func FetchAll(t *testing.T, e *Broker, queue, partition string) []queentype.StoredMessage {
	t.Helper()
	return FetchFrom(t, e, queue, partition, 0)
}

// FetchFrom returns a partition's messages from offset on.
func FetchFrom(t *testing.T, e *Broker, queue, partition string, offset int64) []queentype.StoredMessage {
	t.Helper()
	var out []queentype.StoredMessage
	for {
		f, err := e.Fetch(t.Context(), queentype.FetchRequest{
			Items: []queentype.FetchItem{{Queue: queue, Partition: partition, Offset: offset, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20,
		})
		if err != nil {
			t.Fatal(err)
		}
		if f[0].Err != nil {
			t.Fatal(f[0].Err)
		}
		if len(f[0].Messages) == 0 {
			return out
		}
		out = append(out, f[0].Messages...)
		offset = out[len(out)-1].Offset + 1
	}
}

// CatalogEnd returns the end offset of partition 0.
func (e *Broker) CatalogEnd(t *testing.T, queue string) int64 {
	t.Helper()
	a, err := e.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: At(queue, 0), Timestamp: queentype.AtEnd, CurrentEpoch: -1}})
	if err != nil || a[0].Err != nil {
		t.Fatal(err, a[0].Err)
	}
	return a[0].Offset
}

// UntilWaiting blocks until a request is waiting for data.
func (e *Broker) UntilWaiting(t *testing.T) {
	t.Helper()
	poll.Until(t, "a request is waiting", func() bool { return len(e.waiters.Waiting()) > 0 })
}

// ReadPartition is a Kafka fetch from one partition. Any goroutine may call it.
func ReadPartition(t *testing.T, e *Broker, item queentype.ReadItem, wait time.Duration) queentype.ReadAnswer {
	t.Helper()
	item.MaxBytes, item.CurrentEpoch = 1<<20, -1
	got, err := e.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{item}, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: wait})
	if err != nil {
		t.Error(err)
		return queentype.ReadAnswer{Err: err}
	}
	return got[0]
}

// StoreReads returns the number of partition reads that reached PostgreSQL.
func (e *Broker) StoreReads(t *testing.T) float64 {
	t.Helper()
	return CounterValue(t, e.Reader.Metrics.StoreReads)
}

// CounterValue returns the value of a counter without labels of its own.
func CounterValue(t *testing.T, c prometheus.Collector) float64 {
	t.Helper()
	r := prometheus.NewRegistry()
	r.MustRegister(c)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetCounter().GetValue()
}
