package record

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
)

// servedBatches returns batches as Kafka serves them, each with the form in which it is stored.
func servedBatches(tb testing.TB) (served, stored [][]byte) {
	tb.Helper()
	records := []kmsg.Record{{OffsetDelta: 1, TimestampDelta64: -900, Key: []byte("k")}, {OffsetDelta: 4, TimestampDelta64: -950, Value: []byte{}}}
	batch := func(codec int8, attributes int16, producer int64) []byte {
		return logtest.EncodeBatch(tb, codec, records, func(b *kmsg.RecordBatch) {
			b.FirstOffset, b.LastOffsetDelta, b.MaxTimestamp, b.Attributes = 1<<40, 6, 100, b.Attributes|attributes
			b.ProducerID, b.ProducerEpoch, b.FirstSequence = producer, int16(producer), int32(producer)
		})
	}
	empty := logtest.EncodeBatch(tb, CodecNone, nil, func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 3 })
	served, stored = [][]byte{empty, batch(CodecNone, attrControl|attrTransactional, 7)}, [][]byte{nil, nil}
	for codec := range codecZstd + 1 {
		for _, kept := range []int16{0, attrAppendTime} {
			served, stored = append(served, batch(codec, kept|attrTransactional|attrDeleteHorizon, 7)), append(stored, batch(codec, kept, -1))
		}
	}
	return served, stored
}

func TestImportChangesOnlyTheProducerAndItsFlags(t *testing.T) {
	t.Parallel()
	served, stored := servedBatches(t)
	rest := slices.Concat(served...)
	for i, want := range stored {
		got, after, err := Import(rest, 1<<20)
		rest = after
		if err != nil || !bytes.Equal(got.Data, want) || want != nil && (got.Base != 1<<40 || got.Info.Span != 7 || got.Info.MaxTimestamp != 100) {
			t.Errorf("batch %d: %+v, %v; want %v", i, got, err, want)
		}
	}
}

func FuzzImport(f *testing.F) {
	served, _ := servedBatches(f)
	for _, b := range served {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		b = bytes.Clone(b)
		if len(b) >= BatchHeaderLen {
			logtest.Seal(b)
		}
		got, _, err := Import(b, 1<<20)
		if err != nil || got.Data == nil {
			return
		}
		n := 0
		if err := Each(got.Data, 1<<20, func(Record) error { n++; return nil }); err != nil || n != got.Info.Records || !ValidCRC(got.Data) {
			t.Errorf("the imported batch has %d of %d records: %v", n, got.Info.Records, err)
		}
	})
}
