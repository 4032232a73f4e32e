package compat

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// batch describes a record batch of magic 2. A case can set its header fields to wrong values to
// build a malformed batch.
type batch struct {
	records    []kmsg.Record
	producer   int64 // producer id, or noProducer for a batch without idempotence
	epoch      int16
	seq        int32
	attributes int16
	timestamp  int64                     // of the first record
	count      int32                     // record count to put in the header; 0 means the true count
	codec      *kgo.CompressionCodec     // nil means uncompressed
	mangle     func(b *kmsg.RecordBatch) // edits the batch before the CRC is computed
}

const noProducer = -1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Byte positions in a record batch. The CRC covers everything from the attributes on.
const (
	batchMagicAt      = 16
	batchCRCAt        = 17
	batchAttributesAt = 21
	batchHeaderSize   = 61
)

// today is the start time of this process. Using it as the record timestamp gives identical batches
// to two brokers that are being compared.
var today = time.Now().UnixMilli()

// values returns an uncompressed, non-idempotent batch with one record per value.
func values(vs ...string) batch {
	b := batch{producer: noProducer, epoch: -1, seq: -1, timestamp: today}
	for _, v := range vs {
		b.records = append(b.records, kmsg.Record{Value: []byte(v)})
	}
	return b
}

// from sets the producer id, epoch and first sequence of an idempotent batch.
func (b batch) from(producer int64, epoch int16, seq int32) batch {
	b.producer, b.epoch, b.seq = producer, epoch, seq
	return b
}

// at sets the batch's first timestamp.
func (b batch) at(timestamp int64) batch {
	b.timestamp = timestamp
	return b
}

// encode returns the batch in wire format.
func (b batch) encode() []byte {
	var records []byte
	maxTimestamp := b.timestamp
	for i, r := range b.records {
		r.OffsetDelta = int32(i)
		maxTimestamp = max(maxTimestamp, b.timestamp+r.TimestampDelta64)
		records = append(records, encodeRecord(r)...)
	}
	attributes := b.attributes
	if b.codec != nil {
		var codec kgo.CompressionCodecType
		records, codec = compress(*b.codec, records)
		attributes |= int16(codec)
	}
	count := int32(len(b.records))
	rb := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1,
		Magic:                2,
		Attributes:           attributes,
		LastOffsetDelta:      count - 1,
		FirstTimestamp:       b.timestamp,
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
	if b.mangle != nil {
		b.mangle(&rb)
	}
	out := rb.AppendTo(nil)
	binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
	binary.BigEndian.PutUint32(out[batchCRCAt:], crc32.Checksum(out[batchAttributesAt:], castagnoli))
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

// baseOffset reads the first offset of a stored batch.
func baseOffset(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }
