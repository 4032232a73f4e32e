package logtest

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const CodecXerial int8 = 100 // snappy in Java's framing; not a protocol number

// EncodeRecords encodes records with kmsg.
func EncodeRecords(records []kmsg.Record) (b []byte) {
	for i := range records {
		r := records[i]
		r.Length = 0
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a length of 0 takes one byte
		b = r.AppendTo(b)
	}
	return b
}

// CompressRecords compresses encoded records with a codec.
func CompressRecords(tb testing.TB, codec int8, b []byte) []byte {
	tb.Helper()
	var buf bytes.Buffer
	var err error
	switch codec {
	case CodecNone:
		return b
	case CodecGzip:
		w := gzip.NewWriter(&buf)
		_, _ = w.Write(b)
		err = w.Close()
	case CodecSnappy:
		return snappy.Encode(nil, b)
	case CodecXerial:
		buf.Write(append([]byte("\x82SNAPPY\x00"), 0, 0, 0, 1, 0, 0, 0, 1))
		for len(b) > 0 {
			n := min(len(b), 32<<10) // the block size of xerial
			block := snappy.Encode(nil, b[:n])
			buf.Write(binary.BigEndian.AppendUint32(nil, uint32(len(block))))
			buf.Write(block)
			b = b[n:]
		}
	case CodecLZ4:
		w := lz4.NewWriter(&buf)
		_, _ = w.Write(b)
		err = w.Close()
	case CodecZstd:
		var w *zstd.Encoder
		w, err = zstd.NewWriter(&buf)
		if err == nil {
			_, _ = w.Write(b[:len(b)/2])
			_ = w.Flush() // a streamed frame has no content size
			_, _ = w.Write(b[len(b)/2:])
			err = w.Close()
		}
	}
	if err != nil {
		tb.Fatal(err)
	}
	return buf.Bytes()
}

// EncodeBatch encodes a batch with kmsg. change may alter it before the CRC is computed.
func EncodeBatch(tb testing.TB, codec int8, records []kmsg.Record, change func(b *kmsg.RecordBatch)) []byte {
	tb.Helper()
	attributes := int16(codec)
	if codec == CodecXerial {
		attributes = int16(CodecSnappy)
	}
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, Attributes: attributes,
		LastOffsetDelta: int32(len(records) - 1), NumRecords: int32(len(records)),
		FirstTimestamp: 1000, MaxTimestamp: 1000, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		Records: CompressRecords(tb, codec, EncodeRecords(records)),
	}
	for _, r := range records {
		batch.MaxTimestamp = max(batch.MaxTimestamp, 1000+r.TimestampDelta64)
	}
	if change != nil {
		change(&batch)
	}
	return Seal(batch.AppendTo(nil))
}

// Seal recomputes a batch's length and CRC in place.
func Seal(b []byte) []byte {
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// SomeRecords returns a fixed set of sample records.
func SomeRecords() []kmsg.Record {
	return []kmsg.Record{
		{Key: []byte("k"), Value: []byte("v"), TimestampDelta64: 5},
		{OffsetDelta: 1, Value: []byte{}, TimestampDelta64: 20, Headers: []kmsg.Header{{Key: "a", Value: []byte("1")}, {Key: "a"}, {Key: "", Value: []byte{}}}},
		{OffsetDelta: 2, Key: []byte{}, TimestampDelta64: -1},
		{OffsetDelta: 3, Value: bytes.Repeat([]byte("long"), 20_000), TimestampDelta64: 20},
	}
}

// AllCodecs lists every codec, starting with CodecNone.
var AllCodecs = []int8{CodecNone, CodecGzip, CodecSnappy, CodecXerial, CodecLZ4, CodecZstd}

// The codec numbers of the Kafka protocol.
const (
	CodecNone int8 = iota
	CodecGzip
	CodecSnappy
	CodecLZ4
	CodecZstd
)

// ValuesBatch encodes a batch with one record per value.
func ValuesBatch(tb testing.TB, codec int8, change func(*kmsg.RecordBatch), values ...[]byte) []byte {
	tb.Helper()
	records := make([]kmsg.Record, len(values))
	for i, v := range values {
		records[i] = kmsg.Record{OffsetDelta: int32(i), Value: v}
	}
	return EncodeBatch(tb, codec, records, change)
}
