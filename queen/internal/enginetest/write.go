package enginetest

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// KafkaBatch returns a batch of n records, as a Kafka client would send it.
func KafkaBatch(t *testing.T, n int) []byte {
	t.Helper()
	var msgs []*queentype.Message
	for i := range n {
		msgs = append(msgs, &queentype.Message{Key: []byte("k"), Value: fmt.Appendf(nil, "v%d", i)})
	}
	data, entries := segment.AppendNative(nil, msgs, time.Now(), 1<<20)
	if len(entries) != 1 {
		t.Fatalf("%d batches, want 1", len(entries))
	}
	return data
}

// AppendBatch appends one batch and waits for the result.
func AppendBatch(t *testing.T, e *Broker, ref queentype.PartitionRef, batch []byte) queentype.Appended {
	t.Helper()
	res, err := e.Append(t.Context(), []queentype.AppendItem{{Partition: ref, Batch: batch}})[0].Result(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// PushOne pushes one message and returns its outcome.
func PushOne(t *testing.T, e *Broker, queue, id string) queentype.Pushed {
	t.Helper()
	m := queentype.Message{Queue: queue, Value: []byte(`{"n":1}`)}
	if id != "" {
		m.ID = []byte(id)
	}
	p := e.Push(t.Context(), []queentype.Message{m})[0]
	if p.Err != nil {
		t.Fatal(p.Err)
	}
	return p
}

// PushTo pushes n messages to a partition.
func PushTo(t *testing.T, e *Broker, queue, partition string, n int) {
	t.Helper()
	for range n {
		if got := e.Push(t.Context(), []queentype.Message{{Queue: queue, Partition: partition, Value: []byte("1")}}); got[0].Err != nil {
			t.Fatal(got[0].Err)
		}
	}
}

// TryFetch fetches from queue "q", which exercises both the catalog and the log.
func (e *Broker) TryFetch(ctx context.Context) error {
	f, err := e.Fetch(ctx, queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: "q", MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
	if err != nil {
		return err
	}
	return f[0].Err
}

// IdempotentBatch is a batch of n records of a producer.
func IdempotentBatch(t *testing.T, producer int64, epoch int16, sequence int32, n int) []byte {
	t.Helper()
	b := KafkaBatch(t, n)
	binary.BigEndian.PutUint64(b[record.BatchAtProducerID:], uint64(producer))
	binary.BigEndian.PutUint16(b[record.BatchAtProducerEpoch:], uint16(epoch))
	binary.BigEndian.PutUint32(b[record.BatchAtBaseSequence:], uint32(sequence))
	return logtest.Seal(b)
}

// Transact runs a transaction and fails the test on an error.
func Transact(t interface {
	Helper()
	Fatal(...any)
}, e *Broker, tx queentype.Transaction,
) queentype.Transacted {
	t.Helper()
	ctx, cancel := ContextWithTimeout()
	defer cancel()
	out, err := e.Transact(ctx, tx)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// PushOp returns a transaction operation that pushes msgs.
func PushOp(msgs ...queentype.Message) queentype.Operation { return queentype.Operation{Push: msgs} }

// Msg builds a message. If id is empty, the broker generates one.
func Msg(queue, partition, id, value string) queentype.Message {
	m := queentype.Message{Queue: queue, Partition: partition, Value: []byte(value)}
	if id != "" {
		m.ID = []byte(id)
	}
	return m
}
