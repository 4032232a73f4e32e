//go:build long

package write_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestBrokerStampsBatchesOfALogAppendTimeTopic(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, codec := range logtest.AllCodecs {
		name := fmt.Sprint("t", codec)
		createDedupTopic(t, e, name, queentype.DedupSourceKey, func(o *queentype.QueueOptions) { o.LogAppendTime, o.TimestampAfterMaxMs = true, 0 })
		start := time.Now().Add(-time.Millisecond)
		got := enginetest.AppendBatch(t, e, enginetest.At(name, 0), keyed(t, codec, "a", "b"))
		enginetest.AppendBatch(t, e, enginetest.At(name, 0), keyed(t, codec, "a", "c"))
		if got.LogAppendTime.Before(start) || got.LogAppendTime.After(time.Now()) {
			t.Fatalf("stamped %v, after %v", got.LogAppendTime, start)
		}
		read, err := e.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At(name, 0), CurrentEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
		if err != nil || len(read[0].Batches) != 2 {
			t.Fatalf("%d batches, %v", len(read[0].Batches), err)
		}
		var b kmsg.RecordBatch
		if err := b.ReadFrom(read[0].Batches[0]); err != nil || b.Attributes&8 == 0 || b.MaxTimestamp != got.LogAppendTime.UnixMilli() {
			t.Fatalf("codec %d: attributes %#x, newest %d, %v; want the stamp %d", codec, b.Attributes, b.MaxTimestamp, err, got.LogAppendTime.UnixMilli())
		}
		for _, stored := range read[0].Batches {
			if string(logtest.Seal(append([]byte(nil), stored...))) != string(stored) {
				t.Fatalf("codec %d: wrong CRC", codec)
			}
		}
		for _, m := range enginetest.FetchAll(t, e, name, "0") {
			if m.Timestamp.Before(start) {
				t.Fatalf("codec %d: offset %d has timestamp %v", codec, m.Offset, m.Timestamp)
			}
		}
	}
}
