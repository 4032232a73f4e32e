package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"queenmq/queen/queentype"
)

// LevelDefault selects a codec's default level.
const LevelDefault = math.MinInt

// Recompression is how a queue stores the batches of Kafka clients.
type Recompression struct {
	Codec int8 // −1: as sent
	Level int
}

// RecompressionOf returns the queue's compression.type and that codec's level. Both were
// validated when they were set.
func RecompressionOf(o *queentype.QueueOptions) Recompression {
	r := Recompression{Codec: codecOf(o.Compression), Level: LevelDefault}
	if r.Codec > CodecNone {
		if level, ok := o.TopicConfig("compression." + CodecNames[r.Codec] + ".level"); ok {
			if n, err := strconv.Atoi(level); err == nil {
				r.Level = n
			}
		}
	}
	return r
}

// Keeps reports whether a batch is stored as it was sent.
func (r Recompression) Keeps(info *BatchInfo) bool { return r.Codec < 0 || r.Codec == info.Codec }

// Apply recompresses a validated batch with the queue's codec, and returns it with its new
// BatchInfo. The records are unchanged. A batch already in that codec is returned as is.
func (r Recompression) Apply(b []byte, info BatchInfo, decompressedMax int) ([]byte, BatchInfo, error) {
	if r.Keeps(&info) {
		return b, info, nil
	}
	records := b[BatchHeaderLen:]
	if info.Codec != CodecNone {
		scratch := recordBuffers.Get().(*recordBuffer)
		defer scratch.release()
		var err error
		records, err = decompress(scratch.b, info.Codec, records, decompressedMax)
		if err != nil {
			return nil, info, err
		}
		scratch.b = records
	}
	d, err := BuildBatch(b[:BatchHeaderLen], r.Codec, r.Level, records)
	if err != nil {
		return nil, info, fmt.Errorf("recompress: %w", err)
	}
	setCRC(d)
	info.Codec = r.Codec
	return d, info, nil
}

// BuildBatch compresses records under a copy of header, and sets the codec and length. The
// caller sets any other fields, and the CRC.
func BuildBatch(header []byte, codec int8, level int, records []byte) ([]byte, error) {
	buf := bytes.NewBuffer(make([]byte, 0, BatchHeaderLen+len(records)/2))
	buf.Write(header)
	if err := compress(buf, codec, level, records); err != nil {
		return nil, err
	}
	d := buf.Bytes()
	attributes := binary.BigEndian.Uint16(d[BatchAtAttributes:])
	binary.BigEndian.PutUint16(d[BatchAtAttributes:], attributes&^attrCodecMask|uint16(codec))
	binary.BigEndian.PutUint32(d[batchAtLength:], uint32(len(d)-batchAtEpoch))
	return d, nil
}

// compress appends src to dst as one stream of the codec.
func compress(dst *bytes.Buffer, codec int8, level int, src []byte) error {
	switch codec {
	case CodecNone:
		dst.Write(src)
		return nil
	case codecGzip:
		if level == LevelDefault {
			level = gzip.DefaultCompression
		}
		w, err := gzip.NewWriterLevel(dst, level)
		if err != nil {
			return err
		}
		if _, err := w.Write(src); err != nil {
			return err
		}
		return w.Close()
	case codecSnappy:
		compressSnappy(dst, src)
		return nil
	case codecLZ4:
		w := lz4.NewWriter(dst) // independent blocks by default, as Kafka's clients need
		if err := w.Apply(lz4.CompressionLevelOption(lz4Level(level))); err != nil {
			return err
		}
		if _, err := w.Write(src); err != nil {
			return err
		}
		return w.Close()
	case codecZstd:
		options := []zstd.EOption{zstd.WithEncoderConcurrency(1)}
		if level != LevelDefault {
			options = append(options, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)))
		}
		w, err := zstd.NewWriter(dst, options...)
		if err != nil {
			return err
		}
		if _, err := w.Write(src); err != nil {
			return err
		}
		return w.Close()
	}
	return fmt.Errorf("codec %d is unknown; use none, gzip, snappy, lz4 or zstd: %w", codec, queentype.ErrUnsupportedCompression)
}

// lz4Level translates Kafka's levels, 1 to 17. Its default, 9, selects the fast encoder.
func lz4Level(level int) lz4.CompressionLevel {
	levels := [...]lz4.CompressionLevel{
		lz4.Level1, lz4.Level2, lz4.Level3, lz4.Level4, lz4.Level5, lz4.Level6, lz4.Level7, lz4.Level8, lz4.Level9,
	}
	if level == LevelDefault || level == 9 {
		return lz4.Fast
	}
	return levels[min(max(level, 1), len(levels))-1]
}

// xerialBlock is the uncompressed size of a block in the xerial format.
const xerialBlock = 32 << 10

// compressSnappy writes Java's xerial format, which all clients read: a header, then
// length-prefixed blocks.
func compressSnappy(dst *bytes.Buffer, src []byte) {
	dst.Write(xerialMagic)
	dst.Write([]byte{0, 0, 0, 1, 0, 0, 0, 1}) // version and minimum compatible version
	block := make([]byte, 0, snappy.MaxEncodedLen(xerialBlock))
	for len(src) > 0 {
		n := min(len(src), xerialBlock)
		b := snappy.Encode(block[:cap(block)], src[:n])
		dst.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b))))
		dst.Write(b)
		src = src[n:]
	}
}
