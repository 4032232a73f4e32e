package record

import (
	"bytes"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
)

// Each subset of four records is compared with the batch that a client's library encodes for it.
func TestTrimKeepsOffsetsTimestampsAndProducer(t *testing.T) {
	t.Parallel()
	const base = 1 << 40
	sequences := []int32{math.MaxInt32 - 1, math.MaxInt32, 0, 1}
	encode := func(codec int8, chosen int) []byte {
		var records []kmsg.Record
		first, newest := int32(math.MaxInt32), int64(math.MinInt64)
		for i, r := range logtest.SomeRecords() {
			if chosen>>i&1 == 1 {
				first, newest = min(first, r.OffsetDelta), max(newest, r.TimestampDelta64)
				r.OffsetDelta -= first
				records = append(records, r)
			}
		}
		return logtest.EncodeBatch(t, codec, records, func(b *kmsg.RecordBatch) {
			b.FirstOffset, b.LastOffsetDelta, b.MaxTimestamp = base+int64(first), records[len(records)-1].OffsetDelta, b.FirstTimestamp+newest
			b.ProducerID, b.ProducerEpoch, b.FirstSequence, b.PartitionLeaderEpoch = 7, 2, sequences[first], 3
			b.Attributes |= attrTransactional
		})
	}
	for _, codec := range logtest.AllCodecs {
		whole := encode(codec, 0b1111)
		for chosen := 1; chosen <= 0b1111; chosen++ {
			got, err := Trim(whole, 1<<20, func(offset int64) bool { return chosen>>(offset-base)&1 == 1 })
			if err != nil || !ValidCRC(got) || len(got) > 2*len(whole) {
				t.Fatalf("codec %d, records %04b: %d of %d bytes, valid CRC %t, %v", codec, chosen, len(got), len(whole), ValidCRC(got), err)
			}
			info, err := ParseHeader(got)
			if err == nil {
				got, _, err = Recompression{Codec: CodecNone}.Apply(got, info, 1<<20)
			}
			if want := encode(CodecNone, chosen); err != nil || !bytes.Equal(got, want) {
				t.Errorf("codec %d, records %04b: got %.100x, %v, want %.100x", codec, chosen, got, err, want)
			}
		}
	}
}
