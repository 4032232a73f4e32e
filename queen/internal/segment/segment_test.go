package segment

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// goldenBase is a fixed id base: 2026-09-01T12:00:00Z and chosen random bits.
var goldenBase = queentype.IDBase{Hi: 0x01980000abcd7123, Lo: -0x7edcba9876543211} // 0x8123456789abcdef

const formatChanged = "the stored format has changed: give it a new version, keep reading the old one, and add a new vector"

func unhex(tb testing.TB, s string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(strings.Join(strings.Fields(s), ""))
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestSegmentHeaderIsPinned(t *testing.T) {
	t.Parallel()
	header := Header{
		IDHeader: "my-id",
		Runs:     []IDRun{{0, goldenBase}, {3, queentype.IDBase{Hi: goldenBase.Hi, Lo: goldenBase.Lo + 1}}},
		Entries: []BatchEntry{
			{Length: 0x100, Span: 3, Records: 2, Origin: originKafka, IDs: IDsNamedHeader, Flags: FlagControl | FlagTransactional, MaxTimestamp: -1},
			{Length: 0x01020304, Gap: 0x11121314, Span: 0x21222324, Records: 0x31323334, Origin: originNative, IDs: IDsNativeHeader, MaxTimestamp: 0x4142434445464748},
		},
	}
	want := unhex(t, `
		01 02 0005 6d792d6964
		00000000 01980000abcd7123 8123456789abcdef
		00000003 01980000abcd7123 8123456789abcdf0
		00000100 00000000 00000003 00000002 01 04 0003 ffffffffffffffff 00000000
		01020304 11121314 21222324 31323334 02 02 0000 4142434445464748 00000000`)
	if got := header.AppendTo(nil); !bytes.Equal(got, want) {
		t.Errorf("header % x\nwant   % x\n%s", got, want, formatChanged)
	}
	back, err := DecodeHeader(want)
	if err != nil || !reflect.DeepEqual(back, header) {
		t.Errorf("decoded %+v, %v\nwant    %+v\n%s", back, err, header, formatChanged)
	}
	one := unhex(t, `
		01 01 0000
		00000000 01980000abcd7123 8123456789abcdef
		00000049 00000000 00000001 00000001 01 01 0000 00000000000003e8 00000000`)
	if got := appendSegmentHeader(nil, goldenBase, []BatchEntry{{Length: 73, Span: 1, Records: 1, Origin: originKafka, IDs: IDsGenerated, MaxTimestamp: 1000}}); !bytes.Equal(got, one) {
		t.Errorf("header % x\nwant   % x\n%s", got, one, formatChanged)
	}
}

func TestNativeBatchIsPinned(t *testing.T) {
	t.Parallel()
	data, entries := AppendNative(nil, []*queentype.Message{
		{Value: []byte("v")},
		{ID: []byte("id"), Key: []byte("k"), TraceID: "t", Headers: []queentype.Header{{Key: "h", Value: nil}}},
	}, time.UnixMilli(1000), 1<<20)
	want := logtest.Seal(unhex(t, `
		0000000000000000 00000000 00000000 02 00000000 0000 00000001
		00000000000003e8 00000000000003e8 ffffffffffffffff ffff ffffffff 00000002
		0e 00 00 00 01 02 76 00
		66 00 00 02 02 6b 01 06
		  28 717565656e2d7472616e73616374696f6e2d6964 04 6964
		  1c 717565656e2d74726163652d6964 02 74
		  02 68 01`)) // Seal computes the length and CRC
	if !bytes.Equal(data, want) {
		t.Errorf("batch % x\nwant  % x\n%s", data, want, formatChanged)
	}
	wantEntries := []BatchEntry{{Length: uint32(len(want)), Span: 2, Records: 2, Origin: originNative, IDs: IDsNativeHeader, MaxTimestamp: 1000}}
	if !reflect.DeepEqual(entries, wantEntries) {
		t.Errorf("entries %+v, want %+v", entries, wantEntries)
	}
}

func collect(t *testing.T, s *Segment, from int64, max int) []queentype.StoredMessage {
	t.Helper()
	var got []queentype.StoredMessage
	if err := s.Messages(from, max, func(m queentype.StoredMessage) bool { got = append(got, m); return true }); err != nil {
		t.Fatal(err)
	}
	return got
}

func mustLoad(t *testing.T, base, end int64, header, data []byte) *Segment {
	t.Helper()
	s, err := Load(base, end, 7, time.UnixMilli(5000), header, data)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestNativeMessagesRoundTrip(t *testing.T) {
	t.Parallel()
	var msgs []*queentype.Message
	ids := [][]byte{nil, []byte("an id"), {0, 255, 10}}
	traces := []string{"", "trace"}
	headers := [][]queentype.Header{
		nil,
		{{Key: "a", Value: []byte("1")}, {Key: "a", Value: nil}, {Key: "", Value: []byte{}}},
		{{Key: record.HeaderTransactionID, Value: []byte("the user's own")}},
		{{Key: record.HeaderTransactionID, Value: nil}, {Key: record.HeaderTraceID, Value: []byte("x")}},
		{{Key: record.HeaderTraceID, Value: []byte("the user's own")}, {Key: record.HeaderTransactionID, Value: []byte("y")}},
		{{Key: record.HeaderTraceID, Value: nil}, {Key: record.HeaderTraceID, Value: nil}},
	}
	for _, id := range ids {
		for _, trace := range traces {
			for _, h := range headers {
				msgs = append(msgs, &queentype.Message{ID: id, TraceID: trace, Headers: h, Key: []byte{}, Value: []byte("v")})
				msgs = append(msgs, &queentype.Message{ID: id, TraceID: trace, Headers: h, Key: []byte("k")})
			}
		}
	}
	now := time.UnixMilli(1_700_000_000_123)
	data, entries := AppendNative([]byte("before"), msgs, now, 300)
	if string(data[:6]) != "before" || len(entries) < 10 {
		t.Fatalf("%d batches", len(entries))
	}
	const base = 1 << 33
	s := mustLoad(t, base, base+int64(len(msgs))-1, appendSegmentHeader(nil, goldenBase, entries), data[6:])
	got := collect(t, s, base, 1000)
	if len(got) != len(msgs) {
		t.Fatalf("%d messages, want %d", len(got), len(msgs))
	}
	for i, m := range msgs {
		want := queentype.StoredMessage{
			ID: goldenBase.ID(int64(i)), TransactionID: m.ID, Offset: base + int64(i), Key: m.Key, Value: m.Value,
			Headers: m.Headers, TraceID: m.TraceID, Timestamp: now, CreatedAt: time.UnixMilli(5000),
		}
		if m.ID == nil {
			want.TransactionID = []byte(want.ID.String())
		}
		if !reflect.DeepEqual(got[i], want) {
			t.Errorf("message %d: %+v\nwant %+v", i, got[i], want)
		}
	}
}

func TestNativeBatchesKeepTheLimitAndPassTheCheck(t *testing.T) {
	t.Parallel()
	const limit = 1000
	var msgs []*queentype.Message
	for i := range 300 {
		msgs = append(msgs, &queentype.Message{Key: []byte("k"), Value: bytes.Repeat([]byte{'v'}, i*7%850)})
	}
	msgs[100].Value = make([]byte, 2*limit) // over the limit: a batch of its own
	msgs[101].ID = []byte("explicit")
	data, entries := AppendNative(nil, msgs, time.UnixMilli(1), limit)
	total, single := 0, 0
	var sizes []int
	for i, m := range entries {
		b := data[:m.Length]
		data = data[m.Length:]
		info, err := record.CheckBatch(b, record.BatchLimits{BatchBytesMax: 4 * limit, DecompressedBytesMax: 4 * limit})
		if err != nil {
			t.Fatalf("batch %d: %v", i, err)
		}
		if info.Records != int(m.Records) || info.Span != int32(m.Span) || info.MaxTimestamp != m.MaxTimestamp || info.ProducerID != -1 {
			t.Fatalf("batch %d: %+v, entry %+v", i, info, m)
		}
		if m.Length > limit {
			single++
			if m.Records != 1 || int(m.Length) != record.NativeSize(msgs[total]) {
				t.Errorf("batch %d of %d bytes holds %d messages, NativeSize %d", i, m.Length, m.Records, record.NativeSize(msgs[total]))
			}
		}
		if explicit := total <= 101 && 101 < total+info.Records; explicit != (m.IDs == IDsNativeHeader) {
			t.Errorf("batch %d, messages %d…: ids %d", i, total, m.IDs)
		}
		total += info.Records
		sizes = append(sizes, int(m.Length))
		if i > 0 && sizes[i-1]+sizes[i]-record.BatchHeaderLen <= limit {
			t.Errorf("batches %d and %d of %d and %d bytes would fit into one", i-1, i, sizes[i-1], sizes[i])
		}
	}
	if len(data) != 0 || total != len(msgs) || single != 1 {
		t.Fatalf("%d bytes left, %d messages, %d over the limit", len(data), total, single)
	}
	if data, entries := AppendNative(nil, nil, time.UnixMilli(1), limit); len(data) != 0 || len(entries) != 0 {
		t.Fatalf("no messages became %d bytes, %d batches", len(data), len(entries))
	}
}

func TestNativeBatchIsFilledToTheByte(t *testing.T) {
	t.Parallel()
	msgs := []*queentype.Message{{ID: []byte("explicit"), Value: make([]byte, 50)}, {Value: make([]byte, 60)}}
	both := record.NativeSize(msgs[0]) + record.NativeSize(msgs[1]) - record.BatchHeaderLen
	if _, entries := AppendNative(nil, msgs, time.UnixMilli(1), both); len(entries) != 1 || entries[0].IDs != IDsNativeHeader {
		t.Errorf("%d bytes of messages in batches of %d: %+v", both, both, entries)
	}
	if _, entries := AppendNative(nil, msgs, time.UnixMilli(1), both-1); len(entries) != 2 || entries[0].IDs != IDsNativeHeader || entries[1].IDs != IDsGenerated {
		t.Errorf("%d bytes of messages in batches of %d: %+v", both, both-1, entries)
	}
}

func TestNativeSizeIsExact(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, 1, 50, 63, 64, 8100, 8191, 8192, 1 << 20} {
		m := &queentype.Message{ID: []byte("i"), TraceID: "t", Value: make([]byte, n), Headers: []queentype.Header{{Key: record.HeaderTraceID, Value: make([]byte, n)}}}
		data, entries := AppendNative(nil, []*queentype.Message{m}, time.UnixMilli(1), 1<<30)
		if len(entries) != 1 || len(data) != record.NativeSize(m) {
			t.Errorf("value of %d bytes: batch of %d, NativeSize %d", n, len(data), record.NativeSize(m))
		}
	}
}

// mixedSegment holds offsets 100–119: 4 Kafka records with header ids, 2 native messages,
// a gap of 3, a compressed batch with key ids (2 records over 5 offsets), 4 records with
// generated ids, and 2 control records.
func mixedSegment(t *testing.T) (header, data []byte) {
	t.Helper()
	var entries []BatchEntry
	add := func(b []byte, ids IDSource, flags uint16, gap uint32) {
		info, err := record.ParseHeader(b)
		if err != nil {
			t.Fatal(err)
		}
		m := KafkaEntry(info, len(b), ids)
		m.Flags, m.Gap = flags, gap
		entries = append(entries, m)
		data = append(data, b...)
	}
	add(logtest.EncodeBatch(t, logtest.CodecZstd, []kmsg.Record{
		{Headers: []kmsg.Header{{Key: record.HeaderTransactionID, Value: []byte("data")}, {Key: "my-id", Value: []byte("first")}, {Key: "my-id", Value: []byte("second")}}},
		{OffsetDelta: 1, Headers: []kmsg.Header{{Key: "my-id"}}},
		{OffsetDelta: 2, Headers: []kmsg.Header{{Key: "my-id", Value: []byte{}}}},
		{OffsetDelta: 3, Key: []byte("no header")},
	}, nil), IDsNamedHeader, 0, 0)
	native, m := AppendNative(nil, []*queentype.Message{{ID: []byte("native"), Value: []byte("a")}, {Value: []byte("b")}}, time.UnixMilli(1100), 1<<20)
	entries, data = append(entries, m...), append(data, native...)
	add(logtest.EncodeBatch(t, logtest.CodecGzip, []kmsg.Record{
		{OffsetDelta: 1, Key: []byte("key one"), TimestampDelta64: 300},
		{OffsetDelta: 3, TimestampDelta64: 100},
	}, func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 4 }), IDsRecordKey, 0, 3)
	add(logtest.EncodeBatch(t, logtest.CodecNone, logtest.SomeRecords(), nil), IDsGenerated, 0, 0)
	add(logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{}, {OffsetDelta: 1}}, func(b *kmsg.RecordBatch) { b.Attributes |= 0x20 }), IDsGenerated, FlagControl, 0)
	h := Header{IDHeader: "my-id", Runs: []IDRun{{0, goldenBase}, {6, queentype.IDBase{Hi: goldenBase.Hi + 1<<16, Lo: goldenBase.Lo}}}, Entries: entries}
	return h.AppendTo(nil), data
}

func TestMessagesAreDecodedByBatchEntry(t *testing.T) {
	t.Parallel()
	header, data := mixedSegment(t)
	s := mustLoad(t, 100, 119, header, data)
	second := queentype.IDBase{Hi: goldenBase.Hi + 1<<16, Lo: goldenBase.Lo}
	var got, want []string
	for _, m := range collect(t, s, 0, 100) {
		got = append(got, fmt.Sprintf("%d %s %s", m.Offset, m.ID, m.TransactionID))
	}
	add := func(offset int64, base queentype.IDBase, i int64, txn string) {
		id := base.ID(i).String()
		if txn == "" {
			txn = id
		}
		want = append(want, fmt.Sprintf("%d %s %s", offset, id, txn))
	}
	add(100, goldenBase, 0, "first")
	add(101, goldenBase, 1, "")
	add(102, goldenBase, 2, "")
	add(103, goldenBase, 3, "")
	add(104, goldenBase, 4, "native")
	add(105, goldenBase, 5, "")
	add(110, second, 4, "key one") // 106–108 are the gap, the batch is 109–113
	add(112, second, 6, "")
	add(114, second, 8, "")
	add(115, second, 9, "")
	add(116, second, 10, "")
	add(117, second, 11, "")
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if first := collect(t, s, 100, 1)[0]; len(first.Headers) != 3 || first.Headers[0].Key != record.HeaderTransactionID {
		t.Errorf("a Kafka record's headers were changed: %+v", first.Headers)
	}
	some := collect(t, s, 105, 3)
	if len(some) != 3 || some[0].Offset != 105 || some[2].Offset != 112 {
		t.Errorf("3 from 105: %+v", some)
	}
	n := 0
	if err := s.Messages(100, 10, func(queentype.StoredMessage) bool { n++; return n < 2 }); err != nil || n != 2 {
		t.Errorf("stopped after %d, %v", n, err)
	}
	if rest := collect(t, s, 118, 10); len(rest) != 0 {
		t.Errorf("control records were handed out: %+v", rest)
	}
}

func TestFromReturnsWholeBatchesWithTheirOffsets(t *testing.T) {
	t.Parallel()
	header, data := mixedSegment(t)
	s := mustLoad(t, 100, 119, header, data)
	all, n := s.from(0, 1<<20, false)
	var bases []int64
	for _, b := range all {
		var kb kmsg.RecordBatch
		if err := kb.ReadFrom(b); err != nil {
			t.Fatal(err)
		}
		if kb.PartitionLeaderEpoch != 7 {
			t.Errorf("batch at %d has epoch %d", kb.FirstOffset, kb.PartitionLeaderEpoch)
		}
		bases = append(bases, kb.FirstOffset)
	}
	if want := []int64{100, 104, 109, 114, 118}; !reflect.DeepEqual(bases, want) || n != len(data) {
		t.Fatalf("bases %v of %d bytes, want %v of %d", bases, n, want, len(data))
	}
	f := func(offset int64, maxBytes int, first bool, from, count int) {
		t.Helper()
		got, n := s.from(offset, maxBytes, first)
		size := 0
		for _, b := range got {
			size += len(b)
		}
		if len(got) != count || n != size || count > 0 && &got[0][0] != &all[from][0] {
			t.Errorf("from(%d, %d, %v): %d batches of %d bytes, want %d from number %d", offset, maxBytes, first, len(got), n, count, from)
		}
	}
	f(103, 1<<20, false, 0, 5) // inside a batch: the whole batch
	f(104, 1<<20, false, 1, 4)
	f(107, 1<<20, false, 2, 3) // in the gap: the next batch
	f(113, 1<<20, false, 2, 3)
	f(119, 1<<20, false, 4, 1)
	f(120, 1<<20, false, 5, 0)
	f(100, len(all[0])+len(all[1]), false, 0, 2)
	f(100, len(all[0])+len(all[1])-1, false, 0, 1)
	f(100, len(all[0])-1, false, 0, 0)
	f(100, len(all[0])-1, true, 0, 1)
	f(100, 0, true, 0, 1)
}

func TestSegmentTimestamps(t *testing.T) {
	t.Parallel()
	header, data := mixedSegment(t)
	s := mustLoad(t, 100, 119, header, data)
	f := func(at, from, offset, timestamp int64, found bool) {
		t.Helper()
		o, ts, ok, err := s.FindTimestamp(at, from)
		if o != offset || ts != timestamp || ok != found || err != nil {
			t.Errorf("at %d from %d: %d, %d, %v, %v; want %d, %d, %v", at, from, o, ts, ok, err, offset, timestamp, found)
		}
	}
	f(0, 0, 100, 1000, true)
	f(1001, 0, 104, 1100, true)
	f(1101, 0, 110, 1300, true)
	f(1300, 0, 110, 1300, true)
	f(1301, 0, 0, 0, false)
	f(0, 101, 101, 1000, true)
	f(1001, 111, 112, 1100, true)
	f(1101, 111, 0, 0, false)
	if o, ts, err := s.MaxTimestamp(); o != 110 || ts != 1300 || err != nil {
		t.Errorf("newest %d, %d, %v", o, ts, err)
	}
}

func TestSegmentWithoutARefusedBatchLoads(t *testing.T) {
	t.Parallel()
	// Cut out the second batch's entry and data, as SQL does when it rejects a batch.
	data, entries := AppendNative(nil, []*queentype.Message{{Value: []byte("a")}, {Value: []byte("b")}, {Value: []byte("c")}}, time.UnixMilli(1), 1)
	header := appendSegmentHeader(nil, goldenBase, entries)
	entriesAt := len(header) - 3*BatchEntryLen
	header = append(header[:entriesAt+BatchEntryLen:entriesAt+BatchEntryLen], header[entriesAt+2*BatchEntryLen:]...)
	data = append(data[:entries[0].Length:entries[0].Length], data[entries[0].Length+entries[1].Length:]...)
	got := collect(t, mustLoad(t, 50, 51, header, data), 0, 10)
	if len(got) != 2 || string(got[0].Value) != "a" || string(got[1].Value) != "c" || got[1].Offset != 51 || got[1].ID != goldenBase.ID(1) {
		t.Fatalf("%+v", got)
	}
}

func TestDamagedSegmentIsRefused(t *testing.T) {
	t.Parallel()
	header, data := mixedSegment(t)
	entriesAt := len(header) - 5*BatchEntryLen
	f := func(name string, end int64, change func(header, data []byte) ([]byte, []byte)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, d := change(bytes.Clone(header), bytes.Clone(data))
			if s, err := Load(100, end, 0, time.Time{}, h, d); !errors.Is(err, queentype.ErrCorruptBatch) {
				t.Fatalf("got %+v, %v", s, err)
			}
		})
	}
	set := func(at int, b ...byte) func(header, data []byte) ([]byte, []byte) {
		return func(h, d []byte) ([]byte, []byte) { copy(h[at:], b); return h, d }
	}
	if _, err := Load(100, 119, 0, time.Time{}, bytes.Clone(header), bytes.Clone(data)); err != nil {
		t.Fatal(err)
	}
	f("end too high", 120, func(h, d []byte) ([]byte, []byte) { return h, d })
	f("end too low", 118, func(h, d []byte) ([]byte, []byte) { return h, d })
	f("no header", 119, func(h, d []byte) ([]byte, []byte) { return nil, d })
	f("no data", 119, func(h, d []byte) ([]byte, []byte) { return h, nil })
	f("data too short", 119, func(h, d []byte) ([]byte, []byte) { return h, d[:len(d)-1] })
	f("data too long", 119, func(h, d []byte) ([]byte, []byte) { return h, append(d, 0) })
	f("no entries", 119, func(h, d []byte) ([]byte, []byte) { return h[:entriesAt], d })
	f("half an entry", 119, func(h, d []byte) ([]byte, []byte) { return h[:len(h)-16], d })
	f("version", 119, set(0, 0))
	f("no runs", 119, set(1, 0))
	f("more runs than bytes", 119, set(1, 255))
	f("name longer than the header", 119, set(2, 0xff, 0xff))
	f("first run not at 0", 119, set(4+5+3, 1))
	f("second run at 0", 119, set(4+5+20+3, 0))
	f("run without a UUIDv7", 119, set(4+5+4+6, 0x40))
	f("run with the reserved bit", 119, set(4+5+12, 0xa0))
	f("length", 119, set(entriesAt+3, 1))
	f("gap", 119, set(entriesAt+7, 1))
	f("span", 119, set(entriesAt+11, 5))
	f("records", 119, set(entriesAt+15, 3))
	f("origin", 119, set(entriesAt+16, 3))
	f("id source 0", 119, set(entriesAt+17, 0))
	f("id source 5", 119, set(entriesAt+17, 5))
	f("a batch's length", 119, func(h, d []byte) ([]byte, []byte) { d[11]++; return h, d })
}

func TestSegmentSizeMatchesMemoryUse(t *testing.T) {
	t.Parallel()
	header, data := mixedSegment(t)
	s := mustLoad(t, 100, 119, header, data)
	want := int(unsafe.Sizeof(*s)) + len(data) + 5*int(unsafe.Sizeof(Batch{})) + 2*int(unsafe.Sizeof(IDRun{}))
	if s.Size() != want {
		t.Fatalf("size %d, want %d", s.Size(), want)
	}
}

// FuzzSegment checks that no row makes Load or a Segment method panic.
func FuzzSegment(f *testing.F) {
	data, entries := AppendNative(nil, []*queentype.Message{{Value: []byte("v")}, {ID: []byte("id")}}, time.UnixMilli(1), 80)
	f.Add(int64(5), int64(6), appendSegmentHeader(nil, goldenBase, entries), data)
	b := logtest.EncodeBatch(f, logtest.CodecZstd, logtest.SomeRecords(), nil)
	info, err := record.ParseHeader(b)
	if err != nil {
		f.Fatal(err)
	}
	h := Header{IDHeader: "a", Runs: []IDRun{{0, goldenBase}, {2, goldenBase}}, Entries: []BatchEntry{KafkaEntry(info, len(b), IDsNamedHeader)}}
	f.Add(int64(0), int64(3), h.AppendTo(nil), b)
	large, entries := AppendNative(nil, []*queentype.Message{{Value: bytes.Repeat([]byte("packed"), 1000)}, {Value: make([]byte, 3000)}}, time.UnixMilli(1), 80)
	header, compressed := Encode(Header{Runs: []IDRun{{Base: goldenBase}}, Entries: entries}, large)
	f.Add(int64(0), int64(1), header, compressed)
	f.Fuzz(func(t *testing.T, base, end int64, header, data []byte) {
		if base < 0 || len(data) > 1<<16 {
			return
		}
		served := 0
		if h, err := DecodeHeader(header); err == nil {
			for _, m := range h.Entries {
				served += int(m.Length)
			}
			if served > 1<<20 {
				return // valid but slow
			}
		}
		s, err := Load(base, end, 1, time.Time{}, header, data)
		if err != nil {
			return
		}
		next := base
		for i := range s.Batches {
			b := &s.Batches[i]
			if b.Base != next+int64(b.Entry.Gap) || int64(binary.BigEndian.Uint64(b.Data)) != b.Base {
				t.Fatalf("batch %d at %d, after %d with gap %d", i, b.Base, next, b.Entry.Gap)
			}
			next = b.Last() + 1
		}
		if got, n := s.from(base, 1<<30, false); next != end+1 || n != served || len(got) != len(s.Batches) {
			t.Fatalf("ends at %d, not %d; %d of %d bytes", next-1, end, n, served)
		}
		last := base - 1
		if err := s.Messages(base, 1000, func(m queentype.StoredMessage) bool {
			if m.Offset <= last || m.Offset > end {
				t.Fatalf("offset %d after %d in %d–%d", m.Offset, last, base, end)
			}
			last = m.Offset
			return true
		}); err != nil {
			return
		}
		_, _, _, _ = s.FindTimestamp(1, 0)
		_, _, _ = s.MaxTimestamp()
	})
}

// appendSegmentHeader appends the header of a segment that one flush wrote: one run of ids.
func appendSegmentHeader(dst []byte, base queentype.IDBase, entries []BatchEntry) []byte {
	return Header{Runs: []IDRun{{Base: base}}, Entries: entries}.AppendTo(dst)
}

// from is AppendFrom with a nil destination.
func (s *Segment) from(offset int64, maxBytes int, first bool) (batches [][]byte, n int) {
	batches, n, _ = s.AppendFrom(nil, offset, maxBytes, first)
	return batches, n
}
