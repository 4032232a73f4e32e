//go:build long

package write_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// logged reads a partition's batches from an offset on, as served.
func logged(t interface {
	Helper()
	Fatal(...any)
}, ctx context.Context, e *enginetest.Broker, ref queentype.PartitionRef,
) (batches [][]byte) {
	t.Helper()
	for offset := int64(0); ; {
		a, err := e.Read(ctx, queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: ref, Offset: offset, MaxBytes: 4 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}}, MaxBytes: 4 << 20})
		if err != nil || a[0].Err != nil {
			t.Fatal(err, a[0].Err)
		}
		if len(a[0].Batches) == 0 {
			return batches
		}
		for _, b := range a[0].Batches {
			batches = append(batches, bytes.Clone(b))
		}
		offset = record.LastOffset(batches[len(batches)-1]) + 1
		a[0].Release()
	}
}

// After a restart, every read path returns the pushed messages.
func TestCompressedMessagesAreReadEverywhere(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db).StartTasks("outbox", "timers")
	r := rand.New(rand.NewPCG(5, 6))
	var msgs []queentype.Message
	for i := range 20 {
		msgs = append(msgs, queentype.Message{Queue: "q", ID: fmt.Appendf(nil, "id-%d", i), Value: logtest.OrderJSON(r, 1000)})
	}
	for _, p := range e.Push(t.Context(), msgs) {
		if p.Status != queentype.Queued {
			t.Fatal(p.Err)
		}
	}
	// A transaction, a timer.
	msgs = append(msgs, queentype.Message{Queue: "q", ID: []byte("in a transaction"), Value: logtest.OrderJSON(r, 5000)})
	if got := enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(msgs[20])}}); got.Reason != "" {
		t.Fatal(got)
	}
	msgs = append(msgs, queentype.Message{Queue: "q", ID: []byte("by a timer"), Value: logtest.OrderJSON(r, 5000)})
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "k", ID: msgs[21].ID, Payload: msgs[21].Value})
	enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, len(msgs))
	want := 0
	if err := storetest.Pool(t, db).QueryRow(t.Context(), `SELECT count(*) FROM log_segments WHERE octet_length(data) < size * 3 / 4`).Scan(&want); err != nil || want != 3 {
		t.Fatalf("%d of three segments are compressed, %v", want, err)
	}
	e = enginetest.Open(t, storetest.Open(t, db))
	same := func(how string, got []queentype.StoredMessage) {
		t.Helper()
		if len(got) != len(msgs) {
			t.Fatalf("%s: %d messages, want %d", how, len(got), len(msgs))
		}
		for i, m := range got {
			if !bytes.Equal(m.Value, msgs[i].Value) || !bytes.Equal(m.TransactionID, msgs[i].ID) {
				t.Errorf("%s: message %d is not the one pushed", how, i)
			}
		}
	}
	popped := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Batch: 100, Lease: time.Hour})
	same("pop", popped.Messages)
	enginetest.AckAll(t, enginetest.Open(t, storetest.Open(t, db)), popped, queentype.AckDead)
	same("fetch", enginetest.FetchAll(t, e, "q", ""))
	letters, _, err := e.DeadLetters(t.Context(), queentype.DeadQuery{Queue: "q"})
	if err != nil {
		t.Fatal(err)
	}
	var dead []queentype.StoredMessage
	for _, l := range letters {
		dead = append(dead, l.Message)
	}
	same("dead letters", dead)
}

// A batch that loses records to deduplication is compressed again, and the remaining
// records keep their offsets, even if the batch is resent.
func TestCompressedBatchLosesItsDuplicates(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	createDedupTopic(t, e, "t", queentype.DedupSourceKey)
	r := rand.New(rand.NewPCG(9, 10))
	batch := func(first int) (b []byte, lines []string) {
		records := make([]kmsg.Record, 10)
		for i := range records {
			key, value := fmt.Sprint("k", first+i), logtest.OrderJSON(r, 1000)
			records[i] = kmsg.Record{OffsetDelta: int32(i), Key: []byte(key), Value: value}
			lines = append(lines, key+" "+string(value))
		}
		return logtest.EncodeBatch(t, logtest.CodecNone, records, nil), lines
	}
	var want []string
	for i, first := range []int{0, 5, 8, 3} {
		b, lines := batch(first)
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), b)
		for k, line := range lines[[]int{0, 5, 7, 10}[i]:] {
			want = append(want, fmt.Sprint(10*i+[]int{0, 5, 7, 10}[i]+k, " ", line))
		}
	}
	var rows, compressed int
	if err := storetest.Pool(t, db).QueryRow(t.Context(), `SELECT count(*), count(*) FILTER (WHERE octet_length(data) < size * 3 / 4)
		FROM log_segments`).Scan(&rows, &compressed); err != nil || rows != 3 || compressed != 3 {
		t.Fatalf("%d of %d rows are compressed, %v; want three of three", compressed, rows, err)
	}
	for how, e := range map[string]*enginetest.Broker{"memory": e, "the database": enginetest.Open(t, storetest.Open(t, db))} {
		var got []string
		for _, m := range enginetest.FetchAll(t, e, "t", "0") {
			got = append(got, fmt.Sprint(m.Offset, " ", string(m.Key), " ", string(m.Value)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("from %s: %d messages\n%.300q\nwant %d\n%.300q", how, len(got), got, len(want), want)
		}
	}
}

// A retry after a lost response sends the same bytes: no other flush has reused its pooled
// buffer.
func TestCompressedSegmentIsRetriedUnchanged(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.TailBytesMax = 1 })
	enginetest.CreateTopic(t, e, "t", 2)
	send := func(r *rand.Rand, partition int32, key string) []byte {
		batch := logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte(key), Value: logtest.OrderJSON(r, 100_000)}}, nil)
		res, err := e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", partition), Batch: batch}})[0].Result(t.Context())
		if err != nil {
			t.Error(err)
		}
		record.PatchBatch(batch, res.BaseOffset, e.DB.Incarnation().Epoch)
		return batch
	}
	var want, other [][]byte
	var wg sync.WaitGroup
	var over atomic.Bool
	wg.Go(func() {
		for r := rand.New(rand.NewPCG(11, 12)); !over.Load(); {
			other = append(other, send(r, 1, "another"))
		}
	})
	r := rand.New(rand.NewPCG(13, 14))
	for i := range 5 {
		key := fmt.Sprintf("lost-answer-%d", i)
		l.Lose(key)
		want = append(want, send(r, 0, key))
	}
	over.Store(true)
	wg.Wait()
	if l.Count() != 5 {
		t.Fatalf("%d responses were lost, want 5", l.Count())
	}
	for partition, want := range [][][]byte{want, other} {
		if got := logged(t, t.Context(), e, enginetest.At("t", int32(partition))); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("partition %d has %d batches, not the %d that were sent", partition, len(got), len(want))
		}
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(e.Writer.StoredBytes())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counted := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		counted[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
	}
	size := 0
	for _, b := range slices.Concat(want, other) {
		size += len(b)
	}
	if counted["served"] != float64(size) || counted["row"] == 0 || 2*counted["row"] > counted["served"] {
		t.Errorf("%v are counted, %d bytes are served", counted, size)
	}
}

func TestCompressedSegmentsAreCompacted(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CompactedTopic(t, e, "t")
	r := rand.New(rand.NewPCG(9, 10))
	latest := map[string]int{}
	value := func(offset int) string {
		return fmt.Sprintf(`{"offset":%d,"order":%s}`, offset, logtest.OrderJSON(rand.New(rand.NewPCG(uint64(offset), 1)), 900))
	}
	offset := 0
	for range 6 {
		var pairs []enginetest.Pair
		for range 10 {
			key := fmt.Sprintf("key-%d", r.IntN(20))
			pairs = append(pairs, enginetest.KeyValue(key, value(offset)))
			latest[key] = offset
			offset++
		}
		enginetest.AppendPairs(t, e, "t", pairs...)
	}
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("last", value(offset))) // the newest segment is left alone
	latest["last"] = offset
	enginetest.CompactNow(t, e)
	var want []string
	for key, offset := range latest {
		want = append(want, fmt.Sprintf("%d %s=%s", offset, key, value(offset)))
	}
	slices.SortFunc(want, func(a, b string) int { // by offset
		n := func(s string) (n int) { _, _ = fmt.Sscan(s, &n); return n }
		return n(a) - n(b)
	})
	enginetest.WantContents(t, e, "t", want...)
	size := int64(0)
	for _, b := range logged(t, t.Context(), e, enginetest.At("t", 0)) {
		size += int64(len(b))
	}
	pool := storetest.Pool(t, db)
	var sum int64
	var compressed bool
	if err := pool.QueryRow(t.Context(), `SELECT sum(size), bool_and(4 * octet_length(data) <= 3 * size) FROM log_segments WHERE size > $1`,
		segment.CompressBytesMin).Scan(&sum, &compressed); err != nil || !compressed {
		t.Errorf("compacted rows are compressed: %v, %v", compressed, err)
	}
	if err := pool.QueryRow(t.Context(), `SELECT sum(size) FROM log_segments`).Scan(&sum); err != nil || sum != size {
		t.Errorf("sizes add up to %d, %v; %d bytes are served", sum, err, size)
	}
}
