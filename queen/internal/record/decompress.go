package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"queenmq/queen/queentype"
)

// The codec numbers in a batch's attributes.
const (
	CodecNone int8 = iota
	codecGzip
	codecSnappy
	codecLZ4
	codecZstd
)

// CodecNames are the codecs' names, indexed by number.
var CodecNames = [...]string{"none", "gzip", "snappy", "lz4", "zstd"}

// codecOf returns the codec for a value of compression.type, or −1 for "producer".
func codecOf(name string) int8 {
	if name == "uncompressed" {
		return CodecNone
	}
	if i := slices.Index(CodecNames[1:], name); i >= 0 {
		return int8(i + 1)
	}
	return -1
}

// recordBuffer is scratch space for decompressed records.
type recordBuffer struct{ b []byte }

// recordBufferBytesMax is the largest scratch buffer kept for another batch;
// one giant batch must not pin its memory.
const recordBufferBytesMax = 4 << 20

var recordBuffers = sync.Pool{New: func() any { return new(recordBuffer) }}

func (s *recordBuffer) release() {
	if s == nil || cap(s.b) > recordBufferBytesMax {
		return
	}
	recordBuffers.Put(s)
}

// errOverCap means that a decoder's output exceeds the limit.
var errOverCap = errors.New("output exceeds the limit")

// decompress decompresses src into dst[:0], or returns ErrTooLarge beyond limit bytes.
// Declared lengths are checked against the limit, and memory grows with the actual output.
func decompress(dst []byte, codec int8, src []byte, limit int) ([]byte, error) {
	var err error
	switch codec {
	case codecGzip:
		dst, err = gunzip(dst[:0], src, limit, true)
	case codecSnappy:
		dst, err = unsnappy(dst[:0], src, limit)
	case codecLZ4:
		dst, err = unlz4(dst[:0], src, limit)
	case codecZstd:
		dst, err = unzstd(dst[:0], src, limit)
	default:
		return nil, fmt.Errorf("codec %d is unknown; use none, gzip, snappy, lz4 or zstd: %w", codec, queentype.ErrUnsupportedCompression)
	}
	return dst, decompressError(err, codec, limit)
}

// decompressError turns a decoder's error into ErrTooLarge or ErrInvalidRecord.
func decompressError(err error, codec int8, limit int) error {
	switch {
	case errors.Is(err, errOverCap):
		return fmt.Errorf("records exceed %d bytes after decompression (%s); send smaller batches: %w", limit, CodecNames[codec], queentype.ErrTooLarge)
	case err != nil:
		return fmt.Errorf("decompress records (%s): %w: %w", CodecNames[codec], err, queentype.ErrInvalidRecord)
	}
	return nil
}

// gzipReader is a decoder and its input; the input is dropped before it is pooled.
type gzipReader struct {
	gzip.Reader
	src bytes.Reader
}

var gzipReaders = sync.Pool{New: func() any { return new(gzipReader) }}

// gunzip decodes src. Unless multiMember is set, src must be a single gzip member,
// which is all that librdkafka reads.
func gunzip(dst, src []byte, limit int, multiMember bool) ([]byte, error) {
	r := gzipReaders.Get().(*gzipReader)
	defer func() {
		r.src.Reset(nil)
		gzipReaders.Put(r)
	}()
	r.src.Reset(src)
	if err := r.Reset(&r.src); err != nil {
		return nil, err
	}
	r.Multistream(multiMember)
	dst, err := readCapped(dst, r, len(src), limit)
	if err == nil && r.src.Len() > 0 {
		return nil, fmt.Errorf("%d bytes follow the first member; compress each batch as one member", r.src.Len())
	}
	return dst, err
}

// lz4Reader is gzipReader for lz4.
type lz4Reader struct {
	*lz4.Reader
	src bytes.Reader
}

var lz4Readers = sync.Pool{New: func() any { return &lz4Reader{Reader: lz4.NewReader(nil)} }}

const (
	lz4Magic            = 0x184d2204 // little-endian; neither legacy nor skippable frames
	lz4BlockIndependent = 0x20
)

func unlz4(dst, src []byte, limit int) ([]byte, error) {
	// Apache Kafka's clients read only frames of independent blocks, so reject all others.
	if len(src) < 5 || binary.LittleEndian.Uint32(src) != lz4Magic || src[4]&lz4BlockIndependent == 0 {
		return nil, errors.New("the data must be an LZ4 frame with independent blocks")
	}
	r := lz4Readers.Get().(*lz4Reader)
	defer func() {
		r.src.Reset(nil)
		lz4Readers.Put(r)
	}()
	r.src.Reset(src)
	r.Reset(&r.src)
	return readCapped(dst, r, len(src), limit)
}

// readCapped appends r to dst, growing it as needed. It returns errOverCap beyond limit.
func readCapped(dst []byte, r io.Reader, compressed, limit int) ([]byte, error) {
	if cap(dst) == 0 {
		dst = make([]byte, 0, min(max(4*compressed, 512), limit+1))
	}
	for {
		if len(dst) == cap(dst) {
			dst = append(make([]byte, 0, min(2*cap(dst), limit+1)), dst...)
		}
		// One byte beyond the limit tells "exactly at it" from "over it".
		n, err := r.Read(dst[len(dst):min(cap(dst), limit+1)])
		dst = dst[:len(dst)+n]
		switch {
		case len(dst) > limit:
			return nil, errOverCap
		case err == io.EOF:
			return dst, nil
		case err != nil:
			return nil, err
		}
	}
}

// zstdWindowMax allows every level of the reference encoder. No window is allocated,
// because the output serves as the history.
const zstdWindowMax = 128 << 20

// zstdDecoder is shared: it decodes as many batches at once as there are cores,
// and never writes beyond the capacity it is given.
var zstdDecoder = sync.OnceValue(func() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(zstdWindowMax), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		panic("BUG: zstd decoder options: " + err.Error())
	}
	return d
})

// zstdBlockMax is the largest decoded block, and so the most space left unused when a
// decoder fails on a full buffer.
const zstdBlockMax = 128 << 10

func unzstd(dst, src []byte, limit int) ([]byte, error) {
	var h zstd.Header
	if err := h.Decode(src); err != nil {
		return nil, err
	}
	capacity := 4 * len(src)
	if h.HasFCS {
		if h.FrameContentSize > uint64(limit) {
			return nil, errOverCap
		}
		capacity = int(h.FrameContentSize)
	}
	capacityMax := limit + 2*zstdBlockMax
	for capacity = max(capacity+2*zstdBlockMax, cap(dst)); ; capacity = 4 * capacity {
		capacity = min(capacity, capacityMax)
		if cap(dst) < capacity {
			dst = make([]byte, 0, capacity)
		}
		out, err := zstdDecoder().DecodeAll(src, dst[:0:capacity])
		switch {
		case len(out) > limit, err != nil && capacity == capacityMax && errors.Is(err, zstd.ErrDecoderSizeExceeded):
			return nil, errOverCap
		case err == nil:
			return out, nil
		case capacity == capacityMax || len(out)+zstdBlockMax < capacity && !errors.Is(err, zstd.ErrDecoderSizeExceeded):
			return nil, err
		}
		// The buffer is full, which the decoder reports as one of several errors. Retrying with
		// four times the space costs a third more and keeps memory proportional to the output.
	}
}

// Kafka clients send snappy as a raw block or in Java's xerial format: this magic, two
// version numbers, then blocks with a big-endian length prefix.
var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const xerialHeaderLen = 16

func unsnappy(dst, src []byte, limit int) ([]byte, error) {
	if !bytes.HasPrefix(src, xerialMagic) {
		return appendSnappyBlock(dst, src, limit)
	}
	if len(src) < xerialHeaderLen {
		return nil, snappy.ErrCorrupt
	}
	for src = src[xerialHeaderLen:]; len(src) > 0; {
		if len(src) < 4 {
			return nil, snappy.ErrCorrupt
		}
		n := int64(int32(binary.BigEndian.Uint32(src)))
		if n <= 0 || n > int64(len(src)-4) {
			return nil, snappy.ErrCorrupt
		}
		var err error
		dst, err = appendSnappyBlock(dst, src[4:4+n], limit)
		if err != nil {
			return nil, err
		}
		src = src[4+n:]
	}
	return dst, nil
}

// snappyRatioMax is the highest possible ratio: a 3-byte element copies 64 bytes.
const snappyRatioMax = 22

func appendSnappyBlock(dst, block []byte, limit int) ([]byte, error) {
	n, err := snappy.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if n > limit-len(dst) {
		return nil, errOverCap
	}
	if n > snappyRatioMax*len(block) || !isPlainSnappy(block) {
		return nil, snappy.ErrCorrupt
	}
	at := len(dst)
	if cap(dst)-at < n {
		dst = append(make([]byte, 0, max(at+n, min(2*cap(dst), limit))), dst...)
	}
	out, err := snappy.Decode(dst[at:at+n], block)
	if err != nil {
		return nil, err
	}
	return dst[:at+len(out)], nil
}

// isPlainSnappy reports whether a block avoids the S2 extension in which a copy with
// offset 0 means "repeat". The Go decoder accepts it, but other consumers do not.
func isPlainSnappy(block []byte) bool {
	_, at := binary.Uvarint(block)
	if at <= 0 {
		return false
	}
	for at < len(block) {
		tag := block[at]
		switch tag & 3 {
		case 0: // literal
			n := int(tag >> 2)
			if n >= 60 {
				bytes := n - 59 // size of the length that follows
				if at+bytes >= len(block) {
					return false
				}
				n = 0
				for i := bytes; i > 0; i-- {
					n = n<<8 | int(block[at+i])
				}
				at += bytes
			}
			at += n + 2
		case 1: // copy, offset of 11 bits
			if at+1 >= len(block) || tag>>5 == 0 && block[at+1] == 0 {
				return false
			}
			at += 2
		case 2:
			at += 3
		default:
			at += 5
		}
	}
	return at == len(block)
}
