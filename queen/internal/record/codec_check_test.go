package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

// lz4Frame wraps blocks in a frame with a 64 KiB block size and no checksums.
func lz4Frame(blocks ...[]byte) []byte {
	return slices.Concat([]byte{0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82}, slices.Concat(blocks...), make([]byte, 4))
}

func lz4Block(data ...byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(data))), data...)
}

func lz4RawBlock(data ...byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(data))|1<<31), data...)
}

// lz4Zeros is a block of n zero bytes: a literal, a long match, a match of four
// bytes, and tail literals.
func lz4Zeros(n, tail int) []byte {
	extra := n - 1 - 19 - 4 - tail
	return lz4Block(slices.Concat([]byte{0x1f, 0, 1, 0}, bytes.Repeat([]byte{255}, extra/255),
		[]byte{byte(extra % 255), 0x00, 1, 0, byte(tail << 4)}, make([]byte, tail))...)
}

func TestProduceAcceptsOnlyCompressionThatEveryConsumerReads(t *testing.T) {
	t.Parallel()
	records := []kmsg.Record{{Value: make([]byte, 1<<16)}}
	plain := logtest.EncodeRecords(records)
	whole := func(codec int8) []byte { return logtest.CompressRecords(t, codec, plain) }
	split := func(codec int8, at int) []byte {
		return slices.Concat(logtest.CompressRecords(t, codec, plain[:at]), logtest.CompressRecords(t, codec, plain[at:]))
	}
	endingIn := func(zeros, tail int) []byte {
		return lz4Frame(lz4RawBlock(plain[:len(plain)-zeros]...), lz4Zeros(zeros, tail))
	}
	around := func(block []byte) []byte {
		return lz4Frame(lz4RawBlock(plain[:100]...), block, lz4RawBlock(plain[100:]...))
	}
	skippable := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 'x'}
	// zstdFrame is the given frame header and one raw block.
	zstdFrame := func(header ...byte) []byte {
		block := binary.LittleEndian.AppendUint32(nil, uint32(len(plain))<<3|1)[:3]
		return slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd}, header, block, plain)
	}

	const (
		accepted   = iota
		storedOnly // rejected on produce, but a log may hold it
		rejected
	)
	for _, c := range []struct {
		name  string
		codec int8
		data  []byte
		want  int
	}{
		{"gzip two members", codecGzip, split(codecGzip, 100), storedOnly},
		{"gzip empty first member", codecGzip, split(codecGzip, 0), storedOnly},
		{"gzip trailing byte", codecGzip, append(whole(codecGzip), 0), rejected},
		{"gzip reserved flag", codecGzip, slices.Replace(whole(codecGzip), 3, 4, 0x80), rejected},

		{"lz4 raw blocks", codecLZ4, around(nil), accepted},
		{"lz4 two frames", codecLZ4, split(codecLZ4, 100), storedOnly},
		{"lz4 empty second frame", codecLZ4, slices.Concat(whole(codecLZ4), lz4Frame()), storedOnly},
		{"lz4 skippable frame last", codecLZ4, slices.Concat(whole(codecLZ4), skippable), storedOnly},
		{"lz4 skippable frame first", codecLZ4, slices.Concat(skippable, whole(codecLZ4)), rejected},
		{"lz4 trailing byte", codecLZ4, append(whole(codecLZ4), 0), rejected},
		{"lz4 no end mark", codecLZ4, bytes.TrimSuffix(around(nil), make([]byte, 4)), rejected},
		{"lz4 empty raw block", codecLZ4, around(lz4RawBlock()), storedOnly},
		{"lz4 empty compressed block", codecLZ4, around(lz4Block(0)), storedOnly},
		{"lz4 five final literals", codecLZ4, endingIn(1000, 5), accepted},
		{"lz4 four final literals", codecLZ4, endingIn(1000, 4), storedOnly},
		{"lz4 match 12 bytes before a full block ends", codecLZ4, endingIn(1<<16, 8), accepted},
		{"lz4 match 11 bytes before a full block ends", codecLZ4, endingIn(1<<16, 7), storedOnly},

		{"snappy trailing byte", codecSnappy, append(whole(codecSnappy), 0), rejected},
		{"snappy two bare blocks", codecSnappy, split(codecSnappy, 100), rejected},
		{"xerial version 0", codecSnappy, slices.Replace(whole(logtest.CodecXerial), 11, 12, 0), storedOnly},
		{"xerial little-endian version", codecSnappy, slices.Replace(whole(logtest.CodecXerial), 8, 12, 1, 0, 0, 0), accepted},
		{"xerial two streams", codecSnappy, split(logtest.CodecXerial, 100), rejected},
		{"xerial trailing byte", codecSnappy, append(whole(logtest.CodecXerial), 0), rejected},

		{"zstd two frames", codecZstd, split(codecZstd, 100), accepted},
		{"zstd skippable frames", codecZstd, slices.Concat(skippable, whole(codecZstd), skippable), accepted},
		{"zstd trailing byte", codecZstd, append(whole(codecZstd), 0), rejected},
		{"zstd trailing magic", codecZstd, append(whole(codecZstd), 0x28, 0xb5, 0x2f, 0xfd), rejected},
		{"zstd window of 128 MiB", codecZstd, zstdFrame(0, 17<<3), accepted},
		{"zstd window of 144 MiB", codecZstd, zstdFrame(0, 17<<3|1), rejected},
		{"zstd block larger than the window", codecZstd, zstdFrame(0, 0), rejected},
		{"zstd dictionary", codecZstd, zstdFrame(1, 10<<3, 7), rejected},
	} {
		b := logtest.EncodeBatch(t, c.codec, records, func(b *kmsg.RecordBatch) { b.Records = c.data })
		want := queentype.ErrInvalidRecord
		if c.want == accepted {
			want = nil
		}
		if _, err := CheckBatch(b, sampleLimits); !errors.Is(err, want) {
			t.Errorf("%s: produce: got %v, want %v", c.name, err, want)
		}
		imported, _, err := Import(bytes.Clone(b), sampleLimits.DecompressedBytesMax)
		if err == nil {
			_, err = CheckBatch(imported.Data, sampleLimits)
		}
		if (err != nil) != (c.want == rejected) || bytes.Equal(imported.Data, b) != (c.want == accepted) {
			t.Errorf("%s: import: %d bytes became %d, %v", c.name, len(b), len(imported.Data), err)
		}
		if c.want == rejected {
			continue
		}
		var value []byte
		err = Each(b, sampleLimits.DecompressedBytesMax, func(r Record) error { value = bytes.Clone(r.Value); return nil })
		if err != nil || !bytes.Equal(value, records[0].Value) {
			t.Errorf("%s: read as a stored batch: %d bytes, %v", c.name, len(value), err)
		}
	}
}

func TestProduceAcceptsEveryLZ4EncoderOption(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		pattern := rapid.SliceOfN(rapid.ByteMax(3), 1, 300).Draw(t, "pattern")
		records := []kmsg.Record{{Value: bytes.Repeat(pattern, rapid.IntRange(0, 150_000).Draw(t, "bytes")/len(pattern))}}
		plain := logtest.EncodeRecords(records)
		var frame bytes.Buffer
		w := lz4.NewWriter(&frame)
		err := w.Apply(
			lz4.BlockSizeOption(rapid.SampledFrom([]lz4.BlockSize{lz4.Block64Kb, lz4.Block256Kb}).Draw(t, "block size")),
			lz4.CompressionLevelOption(rapid.SampledFrom([]lz4.CompressionLevel{lz4.Fast, lz4.Level1}).Draw(t, "level")),
			lz4.BlockChecksumOption(rapid.Bool().Draw(t, "block checksum")),
			lz4.ChecksumOption(rapid.Bool().Draw(t, "checksum")),
			lz4.SizeOption(rapid.SampledFrom([]uint64{0, uint64(len(plain))}).Draw(t, "size")))
		_, writeErr := w.Write(plain)
		if err := errors.Join(err, writeErr, w.Close()); err != nil {
			t.Fatal(err)
		}
		if got, err := decompressProduced(nil, codecLZ4, frame.Bytes(), len(plain)); err != nil || !bytes.Equal(got, plain) {
			t.Fatalf("%d of %d bytes, %v", len(got), len(plain), err)
		}
		if checkLZ4Frame(frame.Bytes()[:rapid.IntRange(0, frame.Len()-1).Draw(t, "cut")]) == nil {
			t.Fatal("a truncated frame passes")
		}
	})
}
