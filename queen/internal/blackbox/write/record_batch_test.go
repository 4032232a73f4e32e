package write_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// FuzzBatch checks that CheckBatch never panics or exceeds its limit, and that every batch
// it accepts is readable.
func FuzzBatch(f *testing.F) {
	small := logtest.SomeRecords()[:3] // small seeds: the fuzzer changes a few bytes at a time
	small = append(small, kmsg.Record{OffsetDelta: 3, Value: bytes.Repeat([]byte("ab"), 40)})
	for _, codec := range logtest.AllCodecs {
		f.Add(logtest.EncodeBatch(f, codec, small, nil))
	}
	f.Add(logtest.EncodeBatch(f, record.CodecNone, []kmsg.Record{{Headers: []kmsg.Header{{Key: "h"}}}}, nil))
	data, _ := segment.AppendNative(nil, []*queentype.Message{{ID: []byte("id"), TraceID: "t"}}, time.UnixMilli(1), 1<<20)
	f.Add(data)
	f.Fuzz(func(t *testing.T, b []byte) {
		lim := record.BatchLimits{BatchBytesMax: 1 << 20, DecompressedBytesMax: 1 << 20}
		b = bytes.Clone(b)
		for range 2 {
			_ = record.Each(b, lim.DecompressedBytesMax, func(record.Record) error { return nil })
			info, err := record.CheckBatch(b, lim)
			if err != nil {
				if len(b) >= record.BatchHeaderLen {
					logtest.Seal(b) // the second round gets past the CRC
				}
				continue
			}
			n, size := 0, 0
			err = record.Each(b, lim.DecompressedBytesMax, func(r record.Record) error {
				if r.OffsetDelta != int32(n) || r.Timestamp > info.MaxTimestamp || len(r.Headers()) != r.HeaderCount {
					t.Fatalf("record %d: %+v in %+v", n, r, info)
				}
				n++
				size += len(r.Key) + len(r.Value) + len(r.RawHeaders)
				return nil
			})
			if err != nil || n != info.Records || size > lim.DecompressedBytesMax {
				t.Fatalf("passed, then %d of %d records, %d bytes, %v", n, info.Records, size, err)
			}
		}
	})
}
