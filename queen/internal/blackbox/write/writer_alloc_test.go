// The race detector makes sync.Pool drop items at random.

//go:build long && !race

package write_test

import (
	"crypto/rand"
	"runtime"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Allocation limits per byte. An append may allocate the segment and the message to
// PostgreSQL. A read whose response is released must allocate less than one copy.
const (
	appendedPerByteMax = 2.5
	readPerByteMax     = 1
)

// Not parallel: it counts what the whole process allocates.
func TestRecordsAreNotCopiedMoreThanNeeded(t *testing.T) {
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.TailBytesMax = 1 })
	enginetest.CreateTopic(t, e, "t", 1)
	value := make([]byte, 900<<10)
	_, _ = rand.Read(value)
	batch, _ := segment.AppendNative(nil, []*queentype.Message{{Value: value}}, time.Now(), 1<<20)

	const n = 32
	allocated := func(f func()) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f()
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(n*len(batch))
	}
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), batch) // connects, prepares
	if perByte := allocated(func() {
		for range n {
			enginetest.AppendBatch(t, e, enginetest.At("t", 0), batch)
		}
	}); perByte > appendedPerByteMax {
		t.Errorf("appending allocates %.2f bytes per byte", perByte)
	}

	read := func(from int64) {
		answers, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: from, MaxBytes: 4 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: 4 << 20,
		})
		if err != nil || answers[0].Err != nil || len(answers[0].Batches) != 4 {
			t.Fatal(len(answers[0].Batches), err, answers[0].Err)
		}
		answers[0].Release()
		if answers[0].Batches != nil {
			t.Error("a response that was released still has its batches")
		}
	}
	read(0)
	if perByte := allocated(func() {
		for i := range n / 4 {
			read(int64(i))
		}
	}); perByte > readPerByteMax {
		t.Errorf("reading allocates %.2f bytes per byte", perByte)
	}
}
