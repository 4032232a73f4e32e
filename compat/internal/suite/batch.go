package suite

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Batch describes a record batch of magic 2. A case can set its header fields to wrong values to
// build a malformed batch.
type Batch struct {
	Records    []kmsg.Record
	producer   int64 // producer id, or noProducer for a batch without idempotence
	epoch      int16
	seq        int32
	attributes int16
	Timestamp  int64                     // of the first record
	count      int32                     // record count to put in the header; 0 means the true count
	Codec      *kgo.CompressionCodec     // nil means uncompressed
	Mangle     func(b *kmsg.RecordBatch) // edits the batch before the CRC is computed
}

const noProducer = -1

var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Byte positions in a record batch. The CRC covers everything from the attributes on.
const (
	BatchMagicAt      = 16
	batchCRCAt        = 17
	batchAttributesAt = 21
)

// today is the start time of this process. Using it as the record timestamp gives identical batches
// to two brokers that are being compared.
var today = time.Now().UnixMilli()

// Values returns an uncompressed, non-idempotent batch with one record per value.
func Values(vs ...string) Batch {
	b := Batch{producer: noProducer, epoch: -1, seq: -1, Timestamp: today}
	for _, v := range vs {
		b.Records = append(b.Records, kmsg.Record{Value: []byte(v)})
	}
	return b
}

// From sets the producer id, epoch and first sequence of an idempotent batch.
func (b Batch) From(producer int64, epoch int16, seq int32) Batch {
	b.producer, b.epoch, b.seq = producer, epoch, seq
	return b
}

// At sets the batch's first timestamp.
func (b Batch) At(timestamp int64) Batch {
	b.Timestamp = timestamp
	return b
}

// Encode returns the batch in wire format.
func (b Batch) Encode() []byte {
	var records []byte
	maxTimestamp := b.Timestamp
	for i, r := range b.Records {
		r.OffsetDelta = int32(i)
		maxTimestamp = max(maxTimestamp, b.Timestamp+r.TimestampDelta64)
		records = append(records, encodeRecord(r)...)
	}
	attributes := b.attributes
	if b.Codec != nil {
		var codec kgo.CompressionCodecType
		records, codec = compress(*b.Codec, records)
		attributes |= int16(codec)
	}
	count := int32(len(b.Records))
	rb := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1,
		Magic:                2,
		Attributes:           attributes,
		LastOffsetDelta:      count - 1,
		FirstTimestamp:       b.Timestamp,
		MaxTimestamp:         maxTimestamp,
		ProducerID:           b.producer,
		ProducerEpoch:        b.epoch,
		FirstSequence:        b.seq,
		NumRecords:           count,
		Records:              records,
	}
	if b.count != 0 {
		rb.NumRecords = b.count
		rb.LastOffsetDelta = b.count - 1
	}
	if b.Mangle != nil {
		b.Mangle(&rb)
	}
	out := rb.AppendTo(nil)
	binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
	binary.BigEndian.PutUint32(out[batchCRCAt:], crc32.Checksum(out[batchAttributesAt:], Castagnoli))
	return out
}

// compress compresses records with franz-go's compressor. The codec none returns them unchanged.
func compress(codec kgo.CompressionCodec, records []byte) ([]byte, kgo.CompressionCodecType) {
	c, err := kgo.DefaultCompressor(codec)
	if err != nil {
		panic("BUG: " + err.Error()) // the codecs are constants of kgo
	}
	if c == nil {
		return records, kgo.CodecNone
	}
	return c.Compress(new(bytes.Buffer), records)
}

// encodeRecord encodes a record with the correct length prefix.
func encodeRecord(r kmsg.Record) []byte {
	r.Length = 0
	r.Length = int32(len(r.AppendTo(nil)) - 1) // the length prefix of 0 takes one byte
	return r.AppendTo(nil)
}

// BaseOffset reads the first offset of a stored batch.
func BaseOffset(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }
