//go:build release

package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// The broker compresses ("packs") uncompressed batches for storage. These tests read such rows with
// real clients. They disable the read cache, so that every read comes from the database.

const noReadCache = "QUEEN_READ_CACHE_MB=0"

// orders returns about n bytes of typical application JSON.
func orders(r *rand.Rand, n int) []byte {
	b := []byte(`{"orders":[`)
	for len(b) < n {
		b = fmt.Appendf(b, `{"id":"%08x","status":"shipped","amount":%d,"currency":"EUR"},`, r.Uint32(), r.IntN(10_000))
	}
	return append(b[:len(b)-1], "]}"...)
}

// packedLog records what was sent to a topic's only partition.
type packedLog struct {
	tp      suite.Topic
	batches [][]byte
	records []*kgo.Record
}

// produce sends a batch over w and adds it to the expected contents.
func (l *packedLog) produce(k *suite.T, w *suite.Wire, b suite.Batch) {
	sent := b.Encode()
	got := w.Produce(l.tp, k.Max(kmsg.Produce, suite.Newest), -1, suite.Part{Partition: 0, Records: sent})[0]
	if got.ErrorCode != 0 || got.BaseOffset != int64(len(l.records)) {
		k.Fatalf("produce: code %d, offset %d, want %d", got.ErrorCode, got.BaseOffset, len(l.records))
	}
	l.batches = append(l.batches, sent)
	for _, r := range b.Records {
		record := &kgo.Record{
			Offset: int64(len(l.records)), Timestamp: time.UnixMilli(b.Timestamp + r.TimestampDelta64), Key: r.Key, Value: r.Value,
		}
		for _, h := range r.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader(h))
		}
		l.records = append(l.records, record)
	}
}

// batchOf returns a batch of n JSON records whose timestamps are out of order.
func (l *packedLog) batchOf(r *rand.Rand, n int) suite.Batch {
	b := suite.Values()
	b.Timestamp = 1_700_000_000_000 + int64(len(l.records))*1000
	for i := range n {
		rec := kmsg.Record{Value: orders(r, 100+r.IntN(1500)), TimestampDelta64: int64(i)*1000 + r.Int64N(5000)}
		if i%3 > 0 {
			rec.Key = fmt.Appendf(nil, "customer-%d", r.IntN(100))
		}
		if i%4 > 0 {
			rec.Headers = []kmsg.Header{{Key: "trace", Value: fmt.Appendf(nil, "%x", r.Uint64())}, {Key: "trace", Value: []byte("again")}}
		}
		b.Records = append(b.Records, rec)
	}
	return b
}

// at returns the offset of the first record from start on whose timestamp is at least ts, or -1.
func (l *packedLog) at(ts, start int64) int64 {
	for _, r := range l.records[start:] {
		if r.Timestamp.UnixMilli() >= ts {
			return r.Offset
		}
	}
	return -1
}

// wantServed fetches everything from an offset on, from the case's broker even if it is not the
// leader. Each batch must equal the one sent, except for the base offset and the leader epoch.
func (l *packedLog) wantServed(k *suite.T, from int64) {
	w := k.Dial()
	var got [][]byte
	for offset := from; ; {
		f := w.Fetch(l.tp, k.Max(kmsg.Fetch, suite.Newest), suite.FetchSpec{MaxBytes: 200 << 10, Offset: offset}, 0)
		k.WantCode("fetch", f.ErrorCode, 0)
		if f.HighWatermark != int64(len(l.records)) {
			k.Errorf("the log ends at %d, want %d", f.HighWatermark, len(l.records))
		}
		if len(f.RecordBatches) == 0 {
			break
		}
		for b := f.RecordBatches; len(b) > 0; {
			size := 12 + int(binary.BigEndian.Uint32(b[8:]))
			got = append(got, b[:size])
			offset = suite.BaseOffset(b) + int64(binary.BigEndian.Uint32(b[23:])) + 1
			b = b[size:]
		}
	}
	base, i := int64(0), 0
	for _, sent := range l.batches {
		next := base + int64(binary.BigEndian.Uint32(sent[23:])) + 1
		if next > from {
			switch {
			case i == len(got):
				k.Fatalf("from %d: %d batches, and none at %d", from, i, base)
			case suite.BaseOffset(got[i]) != base || !bytes.Equal(got[i][8:12], sent[8:12]) || !bytes.Equal(got[i][suite.BatchMagicAt:], sent[suite.BatchMagicAt:]):
				k.Fatalf("from %d: batch %d is at %d with %d bytes, want that of %d with %d as sent", from, i, suite.BaseOffset(got[i]), len(got[i]), base, len(sent))
			}
			i++
		}
		base = next
	}
	if i != len(got) {
		k.Errorf("from %d: %d batches too many", from, len(got)-i)
	}
}

// wantTimes checks lookups by timestamp in a log that begins at start. It includes timestamps of
// records below start.
func (l *packedLog) wantTimes(k *suite.T, start int64) {
	w := k.Dial()
	for i := max(0, start-100); i < int64(len(l.records)); i += 37 {
		for _, off := range []int64{0, 1} {
			ts := l.records[i].Timestamp.UnixMilli() + off
			got := w.OffsetAt(l.tp.Name, k.Max(kmsg.ListOffsets, suite.Newest), 0, ts)
			if want := l.at(ts, start); got.ErrorCode != 0 || got.Offset != want {
				k.Errorf("at %d: offset %d, code %d; want %d", ts, got.Offset, got.ErrorCode, want)
			}
		}
	}
}

// line formats a record like the kcat format string in wantRead.
func line(r *kgo.Record) string {
	var headers []string
	for _, h := range r.Headers {
		headers = append(headers, h.Key+"="+string(h.Value))
	}
	return fmt.Sprintf("%d|%d|%s|%s|%s\n", r.Offset, r.Timestamp.UnixMilli(), r.Key, strings.Join(headers, ","), r.Value)
}

// wantRead reads everything from an offset on, with franz-go, kcat, HTTP fetch and HTTP pop.
func (l *packedLog) wantRead(ctx context.Context, t *testing.T, p *broker.Process, from int64, group string) {
	t.Helper()
	var want bytes.Buffer
	for _, r := range l.records[from:] {
		want.WriteString(line(r))
	}
	var got bytes.Buffer
	for _, r := range harness.ReadAll(ctx, t, p, l.tp.Name, len(l.records)-int(from)) {
		got.WriteString(line(r))
	}
	if !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("franz-go from %d: %s", from, firstDifference(got.Bytes(), want.Bytes()))
	}
	if got := kcat(ctx, t, "-C", "-q", "-b", p.Kafka, "-t", l.tp.Name, "-p", "0", "-o", "beginning", "-e", "-f", "%o|%T|%k|%h|%s\n"); !bytes.Equal(got, want.Bytes()) {
		t.Errorf("kcat from %d: %s", from, firstDifference(got, want.Bytes()))
	}
	native := func(how string, offset int64, d httpMessage) {
		t.Helper()
		r := l.records[offset]
		key := d.Key != nil && *d.Key == string(r.Key)
		if d.Offset != offset || !bytes.Equal(d.Data, r.Value) || key != (r.Key != nil) || !slices.Equal(d.headers(t), kafkaHeaders(r)) {
			t.Fatalf("%s: offset %d has %d bytes and headers %v; want %d, %d, %v", how, d.Offset, len(d.Data), d.headers(t), offset, len(r.Value), kafkaHeaders(r))
		}
	}
	for offset := from; offset < int64(len(l.records)); {
		var a struct {
			Entries []struct {
				Records []struct {
					httpMessage
					Payload json.RawMessage
				}
				LogStartOffset int64
			}
		}
		harness.Call(ctx, t, p, "POST", "/api/v1/fetch", map[string]any{"entries": []any{map[string]any{
			"queue": l.tp.Name, "partition": "0", "offset": offset, "maxBytes": 100_000,
		}}}, &a, http.StatusOK)
		if len(a.Entries[0].Records) == 0 || a.Entries[0].LogStartOffset != from {
			t.Fatalf("fetch at %d: %d records, the log starts at %d, want %d", offset, len(a.Entries[0].Records), a.Entries[0].LogStartOffset, from)
		}
		for _, r := range a.Entries[0].Records {
			r.Data = r.Payload
			native("fetch", offset, r.httpMessage)
			offset++
		}
	}
	for offset := from; offset < int64(len(l.records)); {
		var a struct{ Messages []httpMessage }
		harness.Call(ctx, t, p, "GET", "/api/v1/pop/queue/"+l.tp.Name+"?batch=150&autoAck=true&consumerGroup="+group, nil, &a, http.StatusOK)
		for _, d := range a.Messages {
			native("pop", offset, d)
			offset++
		}
	}
}

// wantPacked checks that a topic's stored size is at most half of its served size.
func wantPacked(ctx context.Context, t *testing.T, dir, topic string) {
	t.Helper()
	var rows, stored, served int64
	err := harness.Database(ctx, t, dir).QueryRow(ctx, `SELECT count(*), sum(octet_length(g.data)), sum(g.size)
		FROM queen.queues q JOIN queen.log_partitions p ON p.queue_id = q.id JOIN queen.log_segments g ON g.partition_id = p.id
		WHERE q.name = $1`, topic).Scan(&rows, &stored, &served)
	if err != nil || rows == 0 || 2*stored > served {
		t.Errorf("%s: %d rows with %d bytes stored for %d, %v", topic, rows, stored, served, err)
	}
}

// Packed batches are served as they were sent, both by a second broker and after a restart. This
// also holds when the log starts in the middle of a row.
func TestPackedLogIsReadAsItWasSent(t *testing.T) {
	t.Parallel()
	ctx, dir := harness.Within(t, 5*time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir, Env: []string{noReadCache}})
	other := harness.Second(t, dir, noReadCache)
	var l packedLog
	r := rand.New(rand.NewPCG(7, 37))
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		k.Admin() // the topic must outlive this case
		_, err := k.Admin().CreateTopic(ctx, 1, 1, nil, "packed")
		k.Must(err, "create")
		l.tp = k.Await("packed", 1)
		w := k.Dial()
		for _, n := range []int{1, 40, 3, 500, 120, 7, 250} {
			l.produce(k, w, l.batchOf(r, n))
		}
		gzip := kgo.GzipCompression()
		b := l.batchOf(r, 30)
		b.Codec = &gzip
		l.produce(k, w, b)
		l.produce(k, w, l.batchOf(r, 60))
	})
	wantPacked(ctx, t, dir, l.tp.Name)
	harness.On(t, other, func(_ context.Context, k *suite.T) {
		l.wantServed(k, 0)
		l.wantTimes(k, 0)
	})
	for _, one := range []*broker.Process{other, p} {
		if err := one.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	p = harness.Start(t, broker.Config{DataDir: dir, Env: []string{noReadCache}})
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		for _, from := range []int64{0, 1, 300, 543, 544, int64(len(l.records)) - 1} {
			l.wantServed(k, from)
		}
		l.wantTimes(k, 0)
	})
	l.wantRead(ctx, t, p, 0, "before")
	const start = 300 // inside the fourth batch
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		if got := k.Dial().DeleteRecords(l.tp.Name, k.Max(kmsg.DeleteRecords, suite.Newest), 0, start); got.ErrorCode != 0 || got.LowWatermark != start {
			k.Fatalf("delete records: code %d, the log starts at %d", got.ErrorCode, got.LowWatermark)
		}
	})
	p = harness.Restarted(t, p, dir, noReadCache)
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		l.wantServed(k, start)
		l.wantTimes(k, start)
	})
	l.wantRead(ctx, t, p, start, "after")
}

// Retention by size counts served bytes, not stored bytes. Rows that compaction rewrites are packed
// again.
func TestPackedLogIsForgottenBySizeAndByKey(t *testing.T) {
	t.Parallel()
	ctx, dir := harness.Within(t, 5*time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir, Env: []string{noReadCache}})
	r := rand.New(rand.NewPCG(8, 37))
	var sized, compacted packedLog
	var kept []*kgo.Record
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		k.Admin()
		create := func(name string, configs map[string]*string) suite.Topic {
			_, err := k.Admin().CreateTopic(ctx, 1, 1, configs, name)
			k.Must(err, "create")
			return k.Await(name, 1)
		}
		w := k.Dial()
		b := sized.batchOf(r, 50)
		size := len(b.Encode())
		sized.tp = create("sized", map[string]*string{"retention.bytes": kmsg.StringPtr(fmt.Sprint(5 * size))})
		for range 12 {
			sized.produce(k, w, b)
		}
		compacted.tp = create("compacted", map[string]*string{
			"cleanup.policy": kmsg.StringPtr("compact"), "min.cleanable.dirty.ratio": kmsg.StringPtr("0.01"), "segment.ms": kmsg.StringPtr("100"),
		})
		// The first 15 keys of each batch do not recur in the next. The final single record
		// represents the active segment, which is not compacted.
		for i := range 5 {
			b := compacted.batchOf(r, 40)
			for j := range b.Records {
				b.Records[j].Key = fmt.Appendf(nil, "key-%d", 15*i+j)
			}
			compacted.produce(k, w, b)
			if i < 4 {
				kept = append(kept, compacted.records[40*i:][:15]...)
			}
		}
		compacted.produce(k, w, suite.Keyed("last", "of all"))
		kept = append(kept, compacted.records[4*40:]...)
		// retention.bytes is the size of five batches, so seven of the twelve are deleted.
		for {
			at := k.Dial().OffsetAt("sized", k.Max(kmsg.ListOffsets, suite.Newest), 0, -2).Offset
			if at == 7*50 {
				break
			}
			if at > 7*50 || !k.Pause(100*time.Millisecond) {
				k.Fatalf("the log starts at %d, want 350", at)
			}
		}
		sized.wantServed(k, 7*50)
		for {
			left := len(k.ReadAll(ctx, compacted.tp))
			if left == len(kept) {
				break
			}
			if left < len(kept) || !k.Pause(300*time.Millisecond) {
				k.Fatalf("%d records are left, want %d", left, len(kept))
			}
		}
	})
	wantPacked(ctx, t, dir, "sized")
	wantPacked(ctx, t, dir, "compacted")
	p = harness.Restarted(t, p, dir, noReadCache)
	harness.On(t, p, func(_ context.Context, k *suite.T) { sized.wantServed(k, 7*50) })
	var want, got bytes.Buffer
	for _, r := range kept {
		want.WriteString(line(r))
	}
	for _, r := range harness.ReadAll(ctx, t, p, "compacted", len(kept)) {
		got.WriteString(line(r))
	}
	if !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("after compaction: %s", firstDifference(got.Bytes(), want.Bytes()))
	}
}
