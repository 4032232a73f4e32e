package kafkaread

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// upgradedBytesMax limits the records that upgrade joins into one batch, before compression.
const upgradedBytesMax = 256 << 10

// upgradedGapsMax limits the missing offsets inside such a batch. A gap between batches costs Queen
// nothing, and it refuses a batch that covers millions of offsets.
const upgradedGapsMax = 4096

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// upgrade converts the messages of formats 0 and 1 in data to batches of format 2 with the same
// offsets and codecs, leaving out those before offset. Without such messages it returns data itself.
func upgrade(data []byte, offset int64) ([]byte, error) {
	raw, rest := cutBatch(data)
	for raw != nil && raw[magicAt] == 2 {
		raw, rest = cutBatch(rest)
	}
	if raw == nil {
		return data, nil
	}
	var w batchWriter
	for raw, rest := cutBatch(data); raw != nil; raw, rest = cutBatch(rest) {
		if raw[magicAt] == 2 {
			w.flush()
			w.out = append(w.out, raw...)
		} else if err := w.addMessage(raw, offset); err != nil {
			return nil, fmt.Errorf("the message at offset %d is damaged: %w", binary.BigEndian.Uint64(raw), err)
		}
	}
	w.flush()
	return w.out, nil
}

// batchWriter joins records into batches.
type batchWriter struct {
	out  []byte
	open kmsg.RecordBatch
}

// addMessage adds a message, or the messages that it wraps if it is compressed.
func (w *batchWriter) addMessage(raw []byte, offset int64) error {
	unwrap := decompressor
	if raw[magicAt] == 0 {
		unwrap = format0Decompressor{}
	}
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset}, &kmsg.FetchResponseTopicPartition{RecordBatches: raw}, unwrap, nil)
	if got.Err != nil {
		return got.Err
	}
	attributes := int16(raw[magicAt+1]) & (codecBits | logAppendTimeBit)
	for _, r := range got.Records {
		timestamp := int64(-1) // format 0 has none
		switch {
		case attributes&logAppendTimeBit != 0: // the wrapper's time replaces those inside
			timestamp = int64(binary.BigEndian.Uint64(raw[magicAt+2:]))
		case r.Attrs.TimestampType() >= 0:
			timestamp = r.Timestamp.UnixMilli()
		}
		w.add(r, attributes, timestamp)
	}
	return nil
}

func (w *batchWriter) add(r *kgo.Record, attributes int16, timestamp int64) {
	b := &w.open
	sameTime := timestamp == b.MaxTimestamp || attributes&logAppendTimeBit == 0 && timestamp >= 0 && b.MaxTimestamp >= 0
	if attributes != b.Attributes || !sameTime || len(b.Records) >= upgradedBytesMax || r.Offset-b.FirstOffset-int64(b.NumRecords) > upgradedGapsMax {
		w.flush()
	}
	if b.NumRecords == 0 {
		*b = kmsg.RecordBatch{
			FirstOffset: r.Offset, PartitionLeaderEpoch: -1, Magic: 2, Attributes: attributes,
			FirstTimestamp: timestamp, MaxTimestamp: timestamp, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		}
	}
	b.NumRecords++
	b.LastOffsetDelta, b.MaxTimestamp = int32(r.Offset-b.FirstOffset), max(b.MaxTimestamp, timestamp)
	record := kmsg.Record{TimestampDelta64: timestamp - b.FirstTimestamp, OffsetDelta: b.LastOffsetDelta, Key: r.Key, Value: r.Value}
	body := record.AppendTo(nil)[1:] // without the length, which is still 0
	b.Records = append(binary.AppendVarint(b.Records, int64(len(body))), body...)
}

func (w *batchWriter) flush() {
	b := w.open
	w.open = (kmsg.RecordBatch{})
	if b.NumRecords == 0 {
		return
	}
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression()}
	used := kgo.CodecNone
	if compressor, _ := kgo.DefaultCompressor(codecs[b.Attributes&3]); compressor != nil {
		b.Records, used = compressor.Compress(new(bytes.Buffer), b.Records)
	}
	b.Attributes = b.Attributes&^codecBits | int16(used)
	w.out = append(w.out, seal(b.AppendTo(nil))...)
}

// seal sets the length and the checksum of an encoded batch.
func seal(raw []byte) []byte {
	binary.BigEndian.PutUint32(raw[lengthEnd-4:], uint32(len(raw)-lengthEnd))
	binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[checkedFrom:], castagnoli))
	return raw
}

// format0Decompressor decompresses the messages of format 0. Kafka computed the checksum of their
// LZ4 frame header over the wrong bytes (KIP-57), and ignores it since. The message's CRC covers it.
type format0Decompressor struct{}

// The layout of an LZ4 frame header: a magic number, flags, a block size, options and a checksum.
const (
	lz4FlagsAt         = 4
	lz4OptionsAt       = 6
	lz4ContentSizeFlag = 0x08
)

// Decompress implements kgo.Decompressor.
func (format0Decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	checksumAt := lz4OptionsAt
	if len(src) > lz4FlagsAt && src[lz4FlagsAt]&lz4ContentSizeFlag != 0 {
		checksumAt += 8
	}
	if codec == kgo.CodecLz4 && len(src) > checksumAt {
		src = slices.Clone(src)
		src[checksumAt] = byte(shortXXH32(src[lz4FlagsAt:checksumAt]) >> 8)
	}
	return decompressor.Decompress(src, codec)
}

// shortXXH32 is the xxHash32 of fewer than 16 bytes, with the seed 0. The lz4 module keeps its own internal.
func shortXXH32(b []byte) uint32 {
	const prime1, prime2, prime3, prime4, prime5 = 2654435761, 2246822519, 3266489917, 668265263, 374761393
	h := prime5 + uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h+binary.LittleEndian.Uint32(b)*prime3, 17) * prime4
	}
	for _, c := range b {
		h = bits.RotateLeft32(h+uint32(c)*prime5, 11) * prime1
	}
	h = (h ^ h>>15) * prime2
	h = (h ^ h>>13) * prime3
	return h ^ h>>16
}
