//go:build long

package write_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// For any mix of accepted and rejected batches in a segment, reads return the bytes that
// were sent, and sizes refer to the served form.
func TestCompressedLogRoundTrips(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	n, cut := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		n++
		ref := enginetest.At(fmt.Sprintf("t%d", n), 0)
		enginetest.CreateTopic(t, e, ref.Queue.Name, 1)
		p, err := e.Catalog.Partition(t.Context(), ref)
		if err != nil {
			rt.Fatal(err)
		}
		var want [][]byte
		sequence := int32(0)
		for range rapid.IntRange(1, 3).Draw(rt, "segments") {
			var items []queentype.AppendItem
			refused := map[int]bool{}
			for i := range rapid.IntRange(1, 8).Draw(rt, "batches") {
				codec := rapid.SampledFrom([]int8{logtest.CodecNone, logtest.CodecNone, logtest.CodecNone, logtest.CodecLZ4, logtest.CodecZstd}).Draw(rt, "codec")
				var values [][]byte
				for range rapid.IntRange(1, 5).Draw(rt, "records") {
					size := rapid.SampledFrom([]int{1, 100, 600, 3000, 20_000}).Draw(rt, "size")
					if rapid.Bool().Draw(rt, "json") {
						values = append(values, logtest.OrderJSON(r, size))
					} else {
						values = append(values, logtest.RandomBytes(r, size))
					}
				}
				kind := rapid.SampledFrom([]string{"plain", "next", "out of order"}).Draw(rt, "sequence")
				batch := logtest.ValuesBatch(t, codec, func(b *kmsg.RecordBatch) {
					switch kind {
					case "next":
						b.ProducerID, b.ProducerEpoch, b.FirstSequence = 7, 0, sequence
						sequence += b.NumRecords
					case "out of order":
						b.ProducerID, b.ProducerEpoch, b.FirstSequence = 7, 0, sequence+1000
						refused[i] = sequence > 0 // a producer may start at any sequence
						if sequence == 0 {
							sequence = b.FirstSequence + b.NumRecords
						}
					}
				}, values...)
				items = append(items, queentype.AppendItem{Partition: ref, Batch: batch})
			}
			// All of them go into one segment.
			release, err := e.Writer.AcquireBarriers(t.Context(), []*catalog.Partition{p})
			if err != nil {
				rt.Fatal(err)
			}
			pending := e.Append(t.Context(), items)
			release()
			for i, one := range pending {
				res, err := one.Result(t.Context())
				if refused[i] {
					if !errors.Is(err, queentype.ErrOutOfOrderSequence) {
						rt.Fatalf("batch %d: %v", i, err)
					}
					cut++
					continue
				}
				if err != nil {
					rt.Fatal(err)
				}
				b := bytes.Clone(items[i].Batch)
				record.PatchBatch(b, res.BaseOffset, e.DB.Incarnation().Epoch)
				want = append(want, b)
			}
		}
		size := int64(0)
		for _, b := range want {
			size += int64(len(b))
		}
		for _, from := range []string{"memory", "the database"} {
			got := logged(rt, t.Context(), e, ref)
			if len(got) != len(want) {
				rt.Fatalf("%d batches from %s, want %d", len(got), from, len(want))
			}
			for i := range got {
				if !bytes.Equal(got[i], want[i]) {
					rt.Fatalf("batch %d from %s is not what was sent", i, from)
				}
			}
			e.LogCache.Invalidate(p.ID)
		}
		sizes, err := e.Sizes(t.Context(), []queentype.PartitionRef{ref})
		if err != nil || sizes[0].Size != size {
			rt.Fatalf("size %d, %v; %d bytes are served", sizes[0].Size, err, size)
		}
		var sum, total int64
		if err := pool.QueryRow(t.Context(), `SELECT COALESCE(sum(size), 0), COALESCE(max(total_size), 0) FROM log_segments WHERE partition_id = $1`,
			p.ID).Scan(&sum, &total); err != nil || sum != size || total != size {
			rt.Fatalf("sizes add up to %d, and %d, %v; want %d", sum, total, err, size)
		}
	})
	if cut == 0 {
		t.Error("no part was refused")
	}
	var compressed, plain int
	if err := pool.QueryRow(t.Context(), `SELECT count(*) FILTER (WHERE octet_length(data) < size), count(*) FILTER (WHERE octet_length(data) = size)
		FROM log_segments`).Scan(&compressed, &plain); err != nil || compressed == 0 || plain == 0 {
		t.Errorf("%d segments with compressed batches, %d without, %v", compressed, plain, err)
	}
}
