package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"runtime"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

// sampleLimits are small, so that a bomb need not be big.
var sampleLimits = BatchLimits{BatchBytesMax: 1 << 20, DecompressedBytesMax: 4 << 20}

func TestCheckBatchReadsEveryCodec(t *testing.T) {
	t.Parallel()
	for _, codec := range logtest.AllCodecs {
		t.Run(fmt.Sprintf("codec=%d", codec), func(t *testing.T) {
			t.Parallel()
			b := logtest.EncodeBatch(t, codec, logtest.SomeRecords(), func(b *kmsg.RecordBatch) {
				b.ProducerID, b.ProducerEpoch, b.FirstSequence = 77, 3, 12
				b.MaxTimestamp = 5 // some clients send a wrong value
			})
			info, err := CheckBatch(b, sampleLimits)
			if err != nil {
				t.Fatal(err)
			}
			want := BatchInfo{Records: 4, Span: 4, BaseTimestamp: 1000, MinTimestamp: 999, MaxTimestamp: 1020, ProducerID: 77, ProducerEpoch: 3, BaseSequence: 12, Codec: codec, Keyless: true}
			if codec == logtest.CodecXerial {
				want.Codec = codecSnappy
			}
			if info != want {
				t.Fatalf("got %+v, want %+v", info, want)
			}
			i := 0
			err = Each(b, sampleLimits.DecompressedBytesMax, func(r Record) error {
				w := logtest.SomeRecords()[i]
				if r.OffsetDelta != int32(i) || r.Timestamp != 1000+w.TimestampDelta64 ||
					!reflect.DeepEqual(r.Key, w.Key) || !reflect.DeepEqual(r.Value, w.Value) {
					t.Errorf("record %d: got %+v, want %+v", i, r, w)
				}
				var headers []kmsg.Header
				for _, h := range r.Headers() {
					headers = append(headers, kmsg.Header{Key: h.Key, Value: h.Value})
				}
				if !reflect.DeepEqual(headers, w.Headers) {
					t.Errorf("record %d: headers %+v, want %+v", i, headers, w.Headers)
				}
				i++
				return nil
			})
			if err != nil || i != 4 {
				t.Fatalf("walked %d records: %v", i, err)
			}
		})
	}
}

func TestCheckBatchReportsNoProducer(t *testing.T) {
	t.Parallel()
	info, err := CheckBatch(logtest.EncodeBatch(t, CodecNone, logtest.SomeRecords(), nil), sampleLimits)
	if err != nil || info.ProducerID != -1 || info.ProducerEpoch != -1 || info.BaseSequence != -1 {
		t.Fatalf("got %+v, %v", info, err)
	}
}

func TestSpanNeverOverflows(t *testing.T) {
	t.Parallel()
	b := logtest.EncodeBatch(t, CodecNone, logtest.SomeRecords(), func(b *kmsg.RecordBatch) { b.LastOffsetDelta = math.MaxInt32 })
	if info, err := ParseHeader(b); !errors.Is(err, queentype.ErrInvalidRecord) {
		t.Fatalf("got %+v, %v", info, err)
	}
}

func TestCheckBatchRejectsMalformedBatches(t *testing.T) {
	t.Parallel()
	header := func(change func(b *kmsg.RecordBatch)) []byte {
		return logtest.EncodeBatch(t, CodecNone, logtest.SomeRecords(), change)
	}
	raw := func(records int32, b []byte) []byte {
		return header(func(h *kmsg.RecordBatch) { h.Records, h.NumRecords, h.LastOffsetDelta = b, records, records-1 })
	}
	after := func(b []byte, change func(b []byte) []byte) []byte { return change(bytes.Clone(b)) }
	good := header(nil)
	f := func(name string, b []byte, want error) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			info, err := CheckBatch(b, sampleLimits)
			if !errors.Is(err, want) {
				t.Fatalf("got %+v, %v, want %v", info, err, want)
			}
		})
	}
	f("nothing", nil, queentype.ErrInvalidRecord)
	f("shorter than a header", good[:60], queentype.ErrInvalidRecord)
	f("truncated", good[:len(good)-1], queentype.ErrCorruptBatch)
	f("a byte after it", after(good, func(b []byte) []byte { return append(b, 0) }), queentype.ErrInvalidRecord)
	f("two batches", append(bytes.Clone(good), good...), queentype.ErrInvalidRecord)
	f("negative length", after(good, func(b []byte) []byte { binary.BigEndian.PutUint32(b[8:], 0xffffffff); return b }), queentype.ErrCorruptBatch)
	f("length below the header", after(good, func(b []byte) []byte { binary.BigEndian.PutUint32(b[8:], 48); return b }), queentype.ErrCorruptBatch)
	f("length of 2 GiB", after(good, func(b []byte) []byte { binary.BigEndian.PutUint32(b[8:], math.MaxInt32); return b }), queentype.ErrCorruptBatch)
	f("magic 0", header(func(b *kmsg.RecordBatch) { b.Magic = 0 }), queentype.ErrInvalidRecord)
	f("magic 1", header(func(b *kmsg.RecordBatch) { b.Magic = 1 }), queentype.ErrInvalidRecord)
	f("magic 3", header(func(b *kmsg.RecordBatch) { b.Magic = 3 }), queentype.ErrInvalidRecord)
	f("CRC", after(good, func(b []byte) []byte { b[len(b)-1] ^= 1; return b }), queentype.ErrCorruptBatch)
	f("too large", raw(1, make([]byte, sampleLimits.BatchBytesMax)), queentype.ErrTooLarge)
	f("control", header(func(b *kmsg.RecordBatch) { b.Attributes |= 0x20 }), queentype.ErrInvalidRecord)
	f("control and transactional", header(func(b *kmsg.RecordBatch) { b.Attributes |= 0x30 }), queentype.ErrInvalidRecord)
	f("transactional", header(func(b *kmsg.RecordBatch) { b.Attributes |= 0x10 }), queentype.ErrTransactional)
	f("log append time", header(func(b *kmsg.RecordBatch) { b.Attributes |= 0x08 }), queentype.ErrInvalidTimestamp)
	f("delete horizon", header(func(b *kmsg.RecordBatch) { b.Attributes |= 0x40 }), queentype.ErrInvalidRecord)
	f("unknown attribute", header(func(b *kmsg.RecordBatch) { b.Attributes |= -0x8000 }), queentype.ErrInvalidRecord)
	f("codec 5", header(func(b *kmsg.RecordBatch) { b.Attributes |= 5 }), queentype.ErrUnsupportedCompression)
	f("no records", header(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta, b.Records = 0, -1, nil }), queentype.ErrInvalidRecord)
	f("negative count", header(func(b *kmsg.RecordBatch) { b.NumRecords = -4 }), queentype.ErrInvalidRecord)
	f("count above the records", header(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 5, 4 }), queentype.ErrInvalidRecord)
	f("count below the records", header(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 3, 2 }), queentype.ErrInvalidRecord)
	f("count of 2 Gi", header(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = math.MaxInt32, math.MaxInt32-1 }), queentype.ErrInvalidRecord)
	f("last delta above count", header(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 4 }), queentype.ErrInvalidRecord)
	f("last delta below count", header(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 2 }), queentype.ErrInvalidRecord)
	f("last delta at the top", header(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = math.MaxInt32 }), queentype.ErrInvalidRecord)
	f("producer without sequence", header(func(b *kmsg.RecordBatch) { b.ProducerID, b.ProducerEpoch = 1, 0 }), queentype.ErrInvalidRecord)
	f("producer without epoch", header(func(b *kmsg.RecordBatch) { b.ProducerID, b.FirstSequence = 1, 0 }), queentype.ErrInvalidRecord)
	deltas := func(d ...int32) []byte {
		records := make([]kmsg.Record, len(d))
		for i := range d {
			records[i].OffsetDelta = d[i]
		}
		return logtest.EncodeBatch(t, CodecNone, records, nil)
	}
	f("delta does not start at 0", deltas(1, 2), queentype.ErrInvalidRecord)
	f("delta repeats", deltas(0, 0), queentype.ErrInvalidRecord)
	f("delta goes back", deltas(0, 1, 0), queentype.ErrInvalidRecord)
	f("delta is negative", deltas(-1), queentype.ErrInvalidRecord)
	f("delta jumps", deltas(0, 2, 3), queentype.ErrInvalidRecord)

	// length, attributes, timestamp delta, offset delta, key, value, headers
	f("smallest record is fine", raw(1, []byte{12, 0, 0, 0, 1, 1, 0}), nil)
	f("record length negative", raw(1, []byte{1, 0, 0, 0, 1, 1, 0}), queentype.ErrInvalidRecord)
	f("record length past the end", raw(1, []byte{14, 0, 0, 0, 1, 1, 0}), queentype.ErrInvalidRecord)
	f("record length short", raw(1, []byte{10, 0, 0, 0, 1, 1, 0}), queentype.ErrInvalidRecord)
	f("record length unending", raw(1, []byte{0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0}), queentype.ErrInvalidRecord)
	f("record length of 36 bits", raw(1, []byte{0x80, 0x80, 0x80, 0x80, 0x10, 0, 0}), queentype.ErrInvalidRecord)
	f("bytes after the headers", raw(1, []byte{14, 0, 0, 0, 1, 1, 0, 0}), queentype.ErrInvalidRecord)
	f("bytes after the record", raw(1, []byte{12, 0, 0, 0, 1, 1, 0, 0}), queentype.ErrInvalidRecord)
	f("key length −2", raw(1, []byte{12, 0, 0, 0, 3, 1, 0}), queentype.ErrInvalidRecord)
	f("key past the end", raw(1, []byte{12, 0, 0, 0, 6, 1, 0}), queentype.ErrInvalidRecord)
	f("value past the end", raw(1, []byte{12, 0, 0, 0, 1, 4, 0}), queentype.ErrInvalidRecord)
	f("value length −2", raw(1, []byte{12, 0, 0, 0, 1, 3, 0}), queentype.ErrInvalidRecord)
	f("negative header count", raw(1, []byte{12, 0, 0, 0, 1, 1, 1}), queentype.ErrInvalidRecord)
	f("huge header count", raw(1, []byte{20, 0, 0, 0, 1, 1, 0xfe, 0xff, 0xff, 0xff, 0x0f}), queentype.ErrInvalidRecord)
	f("header without value", raw(1, []byte{14, 0, 0, 0, 1, 1, 2, 0}), queentype.ErrInvalidRecord)
	f("header is fine", raw(1, []byte{16, 0, 0, 0, 1, 1, 2, 0, 1}), nil)
	f("header key is null", raw(1, []byte{16, 0, 0, 0, 1, 1, 2, 1, 1}), queentype.ErrInvalidRecord)
	f("header value past the end", raw(1, []byte{16, 0, 0, 0, 1, 1, 2, 0, 2}), queentype.ErrInvalidRecord)
	for _, codec := range logtest.AllCodecs[1:] {
		f(fmt.Sprintf("garbage for codec %d", codec), logtest.EncodeBatch(t, codec, logtest.SomeRecords(), func(b *kmsg.RecordBatch) {
			b.Records = []byte("this is not compressed by anything")
		}), queentype.ErrInvalidRecord)
		f(fmt.Sprintf("truncated codec %d", codec), logtest.EncodeBatch(t, codec, logtest.SomeRecords(), func(b *kmsg.RecordBatch) {
			b.Records = b.Records[:len(b.Records)-3]
		}), queentype.ErrInvalidRecord)
		f(fmt.Sprintf("empty codec %d", codec), logtest.EncodeBatch(t, codec, logtest.SomeRecords(), func(b *kmsg.RecordBatch) {
			b.Records = nil
		}), queentype.ErrInvalidRecord)
	}
}

func TestCheckBatchRejectsCodecExtensions(t *testing.T) {
	t.Parallel()
	zeros := []kmsg.Record{{Value: make([]byte, 1<<20)}}
	f := func(name string, codec int8, records []byte) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := logtest.EncodeBatch(t, codec, zeros, func(b *kmsg.RecordBatch) { b.Records = records })
			if info, err := CheckBatch(b, sampleLimits); !errors.Is(err, queentype.ErrInvalidRecord) {
				t.Fatalf("got %+v, %v", info, err)
			}
		})
	}
	// Repeating noise with small changes makes S2 emit its "repeat offset" element.
	noise := make([]byte, 4000)
	for i := range noise {
		noise[i] = byte(i * i * i >> 5)
	}
	again := bytes.Clone(noise)
	for i := 50; i < len(again); i += 300 {
		again[i] ^= 0x55
	}
	f("S2 in place of snappy", codecSnappy, s2.EncodeBest(nil, logtest.EncodeRecords([]kmsg.Record{{Value: append(noise, again...)}})))
	var legacy, dependent bytes.Buffer
	w := lz4.NewWriter(&legacy)
	if err := w.Apply(lz4.LegacyOption(true)); err != nil {
		t.Fatal(err)
	}
	_, _ = w.Write(logtest.EncodeRecords(zeros))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	f("legacy lz4", codecLZ4, legacy.Bytes())
	w = lz4.NewWriter(&dependent)
	_, _ = w.Write(logtest.EncodeRecords(zeros))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	dependent.Bytes()[4] &^= 0x20
	for { // the right header checksum is one of 256
		if _, err := io.Copy(io.Discard, lz4.NewReader(bytes.NewReader(dependent.Bytes()))); err == nil {
			break
		}
		dependent.Bytes()[6]++
	}
	f("dependent lz4 blocks", codecLZ4, dependent.Bytes())
}

// Not parallel: it measures the allocations of the whole process.
func TestDecompressionBombsStopAtTheLimit(t *testing.T) {
	bomb := logtest.EncodeRecords([]kmsg.Record{{Value: make([]byte, 48<<20)}})
	single, err := zstd.NewWriter(nil, zstd.WithSingleSegment(true))
	if err != nil {
		t.Fatal(err)
	}
	const growth, little = 32 << 20, 1 << 20 // growth covers doubling to the limit, lz4 buffers and decoder tables
	lz4Size := []byte{0x04, 0x22, 0x4d, 0x18, 0x68, 0x70, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0x5b}
	for _, c := range []struct {
		name    string
		codec   int8
		records []byte
		want    error
		bytes   uint64
	}{
		{"gzip", codecGzip, logtest.CompressRecords(t, codecGzip, bomb), queentype.ErrTooLarge, growth},
		{"lz4", codecLZ4, logtest.CompressRecords(t, codecLZ4, bomb), queentype.ErrTooLarge, growth},
		{"zstd", codecZstd, logtest.CompressRecords(t, codecZstd, bomb), queentype.ErrTooLarge, growth},
		{"zstd that declares its size", codecZstd, single.EncodeAll(bomb, nil), queentype.ErrTooLarge, little},
		// A frame that declares 4 MiB, the cap, and holds one byte.
		{"zstd that lies about its size", codecZstd, []byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0x40, 0, 0x09, 0, 0, 'x'}, queentype.ErrInvalidRecord, growth},
		// A window of 2^41 bytes, which a decoder might allocate at once.
		{"zstd with a giant window", codecZstd, []byte{0x28, 0xb5, 0x2f, 0xfd, 0x00, 0xf8, 0x01, 0, 0}, queentype.ErrInvalidRecord, growth},
		{"snappy that declares 4 GB", codecSnappy, []byte{0xff, 0xff, 0xff, 0xff, 0x0f, 0, 'x'}, queentype.ErrTooLarge, little},
		{"snappy that declares the cap", codecSnappy, []byte{0x80, 0x80, 0x80, 0x02, 0, 'x'}, queentype.ErrInvalidRecord, little},
		{"xerial that declares 2 GB", codecSnappy, []byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01\x7f\xff\xff\xffx"), queentype.ErrInvalidRecord, little},
		{"lz4 that declares its size", codecLZ4, lz4Size, queentype.ErrInvalidRecord, growth},
		{"nested gzip", codecGzip, logtest.CompressRecords(t, codecGzip, logtest.CompressRecords(t, codecGzip, bomb)), queentype.ErrInvalidRecord, growth},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := logtest.EncodeBatch(t, c.codec, []kmsg.Record{{}}, func(b *kmsg.RecordBatch) { b.Records = c.records })
			lim := sampleLimits
			lim.BatchBytesMax = 8 << 20
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := CheckBatch(b, lim)
			runtime.ReadMemStats(&after)
			if !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			}
			if got := after.TotalAlloc - before.TotalAlloc; got > c.bytes {
				t.Fatalf("a batch of %d bytes allocated %d, %d are allowed", len(b), got, c.bytes)
			}
		})
	}
}

func TestRecordsExactlyAtTheCapPass(t *testing.T) {
	t.Parallel()
	records := logtest.SomeRecords()
	size := len(logtest.EncodeRecords(records))
	for _, codec := range logtest.AllCodecs[1:] {
		b := logtest.EncodeBatch(t, codec, records, nil)
		if _, err := CheckBatch(b, BatchLimits{len(b), size, false}); err != nil {
			t.Errorf("codec %d at the cap: %v", codec, err)
		}
		if _, err := CheckBatch(b, BatchLimits{len(b), size - 1, false}); !errors.Is(err, queentype.ErrTooLarge) {
			t.Errorf("codec %d one byte over the cap: %v", codec, err)
		}
		if _, err := CheckBatch(b, BatchLimits{len(b) - 1, size, false}); !errors.Is(err, queentype.ErrTooLarge) {
			t.Errorf("codec %d: batch one byte over its limit: %v", codec, err)
		}
	}
}

// Not parallel: AllocsPerRun counts the whole process.
func TestUncompressedBatchIsWalkedWithoutAllocation(t *testing.T) {
	b := logtest.EncodeBatch(t, CodecNone, benchRecords(100, 100), nil)
	if n := testing.AllocsPerRun(100, func() {
		if _, err := CheckBatch(b, sampleLimits); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("CheckBatch allocates %v times", n)
	}
	sum := 0
	f := func(r Record) error { sum += len(r.Value); return nil }
	if n := testing.AllocsPerRun(100, func() {
		if err := Each(b, sampleLimits.DecompressedBytesMax, f); err != nil {
			t.Fatal(err)
		}
	}); n != 0 || sum == 0 {
		t.Errorf("Each allocates %v times, sum %d", n, sum)
	}
}

func TestStoredBatchMayHaveHoles(t *testing.T) {
	t.Parallel()
	records := []kmsg.Record{{OffsetDelta: 2, TimestampDelta64: 7}, {OffsetDelta: 5, TimestampDelta64: 3}}
	b := logtest.EncodeBatch(t, codecZstd, records, func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 9 })
	var got []int32
	if err := Each(b, 1<<20, func(r Record) error { got = append(got, r.OffsetDelta); return nil }); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, []int32{2, 5}) {
		t.Fatalf("deltas %v", got)
	}
	over := logtest.EncodeBatch(t, CodecNone, records, func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 4 })
	if err := Each(over, 1<<20, func(Record) error { return nil }); !errors.Is(err, queentype.ErrInvalidRecord) {
		t.Fatalf("a delta above the last: %v", err)
	}
}

func TestEachStopsOnCallbackError(t *testing.T) {
	t.Parallel()
	stop := errors.New("stop")
	n := 0
	err := Each(logtest.EncodeBatch(t, codecGzip, logtest.SomeRecords(), nil), 1<<20, func(Record) error { n++; return stop })
	if !errors.Is(err, stop) || n != 1 {
		t.Fatalf("%d records, %v", n, err)
	}
}

func TestFindTimestampIsTheFirstAtOrAfter(t *testing.T) {
	t.Parallel()
	// Timestamps 1005, 1020, 999, 1020.
	for _, codec := range []int8{CodecNone, codecLZ4} {
		b := logtest.EncodeBatch(t, codec, logtest.SomeRecords(), nil)
		f := func(at, from int64, delta int32, timestamp int64, found bool) {
			t.Helper()
			d, ts, ok, err := FindTimestamp(b, 1<<20, at, from)
			if err != nil || d != delta || ts != timestamp || ok != found {
				t.Errorf("at %d from %d: %d, %d, %v, %v", at, from, d, ts, ok, err)
			}
		}
		f(0, 0, 0, 1005, true)
		f(1005, 0, 0, 1005, true)
		f(1006, 0, 1, 1020, true)
		f(1020, 0, 1, 1020, true)
		f(1021, 0, 0, 0, false)
		f(0, -5, 0, 1005, true)
		f(0, 2, 2, 999, true)
		f(1000, 2, 3, 1020, true)
		f(1020, 4, 0, 0, false)
		if d, ts, err := FindMaxTimestamp(b, 1<<20); d != 1 || ts != 1020 || err != nil {
			t.Errorf("newest: %d, %d, %v", d, ts, err)
		}
	}
}

func TestLogAppendTimeIsEveryRecordsTimestamp(t *testing.T) {
	t.Parallel()
	b := logtest.EncodeBatch(t, CodecNone, logtest.SomeRecords(), func(b *kmsg.RecordBatch) { b.Attributes |= 8; b.MaxTimestamp = 5000 })
	if d, ts, found, err := FindTimestamp(b, 1<<20, 4000, 0); d != 0 || ts != 5000 || !found || err != nil {
		t.Fatalf("%d, %d, %v, %v", d, ts, found, err)
	}
}

func TestPatchBatchLeavesTheCRCAlone(t *testing.T) {
	t.Parallel()
	b := logtest.EncodeBatch(t, CodecNone, logtest.SomeRecords(), nil)
	PatchBatch(b, 1<<40, 9)
	if _, err := CheckBatch(b, sampleLimits); err != nil {
		t.Fatal(err)
	}
	var got kmsg.RecordBatch
	if err := got.ReadFrom(b); err != nil {
		t.Fatal(err)
	}
	if got.FirstOffset != 1<<40 || got.PartitionLeaderEpoch != 9 {
		t.Fatalf("offset %d, epoch %d", got.FirstOffset, got.PartitionLeaderEpoch)
	}
}

func TestVarintsMatchTheirSize(t *testing.T) {
	t.Parallel()
	for _, n := range []int64{0, 1, -1, 63, 64, -64, -65, 8191, 8192, math.MaxInt32, math.MinInt32, math.MaxInt32 + 1, math.MinInt32 - 1, 1 << 33, math.MaxInt64, math.MinInt64} {
		b := appendVarint(nil, n)
		if want := binary.AppendVarint(nil, n); !bytes.Equal(b, want) || varintSize(n) != len(want) {
			t.Errorf("%d: % x of size %d, want % x", n, b, varintSize(n), want)
		}
		if v, read := varlong(b); v != n || read != len(b) {
			t.Errorf("varlong of %d: %d, %d", n, v, read)
		}
		v, read := varint(b)
		if fits := n == int64(int32(n)); fits && (int64(v) != n || read != len(b)) || !fits && read != 0 {
			t.Errorf("varint of %d: %d, %d", n, v, read)
		}
		if _, read := varlong(b[:len(b)-1]); read != 0 {
			t.Errorf("the truncated encoding of %d was accepted", n)
		}
	}
	if _, read := varlong([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2}); read != 0 {
		t.Error("a varlong of 66 bits was read")
	}
}

func benchRecords(n, size int) []kmsg.Record {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(i * i >> 3)
	}
	records := make([]kmsg.Record, n)
	for i := range records {
		records[i] = kmsg.Record{OffsetDelta: int32(i), Key: []byte("key"), Value: value, TimestampDelta64: int64(i)}
	}
	return records
}

func BenchmarkCheckBatch(b *testing.B) {
	for _, size := range []int{100, 1000} {
		for _, codec := range logtest.AllCodecs {
			b.Run(fmt.Sprintf("codec=%d/value=%d", codec, size), func(b *testing.B) {
				batch := logtest.EncodeBatch(b, codec, benchRecords(500, size), nil)
				b.ReportAllocs()
				b.SetBytes(int64(len(logtest.EncodeRecords(benchRecords(500, size)))))
				for b.Loop() {
					if _, err := CheckBatch(batch, sampleLimits); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func BenchmarkEachRecord(b *testing.B) {
	for _, codec := range []int8{CodecNone, codecZstd} {
		b.Run(fmt.Sprintf("codec=%d", codec), func(b *testing.B) {
			batch := logtest.EncodeBatch(b, codec, benchRecords(500, 100), nil)
			sum := 0
			f := func(r Record) error { sum += len(r.Value); return nil }
			b.ReportAllocs()
			b.SetBytes(int64(len(batch)))
			for b.Loop() {
				if err := Each(batch, 1<<20, f); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
