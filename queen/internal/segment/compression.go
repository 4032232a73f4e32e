package segment

import (
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/s2"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// An uncompressed batch is compressed for storage if it shrinks enough, because
// compressing a byte costs less than having PostgreSQL write it. Its entry then has
// flagCompressed, and the batch is stored as:
//
//	u32 length of the block, big-endian | S2 block of the batch as served
//
// Each batch is a separate block, so that SQL can cut out a rejected batch. Load
// decompresses the blocks, so readers, size limits and retention never see this form.
const blockPrefixLen = 4

// CompressBytesMin is the size of the smallest batch that is compressed for storage. Smaller
// batches have too little repetition to repay the CPU time.
const CompressBytesMin = 2 << 10

// worthCompressing reports whether compression saves at least a quarter.
func worthCompressing(stored, served int) bool { return stored <= served-served/4 }

// A batch is sampled first, so incompressible data costs little CPU. S2 estimates 1 KiB
// samples quickly.
const (
	sampleBytes = 1 << 10
	sampleEvery = 16 << 10
	samplesMax  = 4
)

// MayCompress reports whether the size and codec of a batch allow it to be compressed for storage.
func MayCompress(b []byte) bool { return len(b) >= CompressBytesMin && !record.IsCompressed(b) }

// looksCompressible samples a batch.
func looksCompressible(b []byte) bool {
	if !MayCompress(b) {
		return false
	}
	n := min(1+len(b)/sampleEvery, samplesMax)
	estimated := 0
	for i := range n {
		at := (2*i+1)*len(b)/(2*n) - sampleBytes/2 // the middle of the i-th of n parts
		size := s2.EstimateBlockSize(b[at : at+sampleBytes])
		if size < 0 {
			size = sampleBytes
		}
		estimated += size
	}
	return estimated <= n*(sampleBytes-sampleBytes/8)
}

// encodeBatch writes the S2 block of a batch to dst and returns it, or returns nil if it saves too little.
func encodeBatch(dst, b []byte) []byte {
	block := s2.Encode(dst, b)
	if !worthCompressing(blockPrefixLen+len(block), len(b)) {
		return nil
	}
	return block
}

// Block is the result of compressing one batch before its segment is encoded. The zero Block leaves
// the work to the Encoder.
type Block struct {
	data  []byte // pooled; nil if the batch is stored as it is
	tried bool
}

// Compress does the Encoder's work for one batch in advance.
func Compress(b []byte) Block {
	out := Block{tried: true}
	if !looksCompressible(b) {
		return out
	}
	scratch := store.Borrow(max(s2.MaxEncodedLen(len(b)), scratchBytesMin))
	defer store.Recycle(scratch)
	block := encodeBatch(scratch[:cap(scratch)], b)
	if block != nil {
		out.data = append(store.Borrow(len(block)), block...)
	}
	return out
}

// Memory returns the bytes that the block holds, which are fewer than those of its batch.
func (b Block) Memory() int { return cap(b.data) }

// Release recycles the block's memory. Its copies must not be used afterwards.
func (b *Block) Release() {
	store.Recycle(b.data)
	*b = Block{}
}

// Encoder converts a segment to its stored form. Call Next once per entry, then Stored,
// then Release.
type Encoder struct {
	Header  []byte // encoded header; Next sets flags in it
	Entries []BatchEntry
	Data    []byte // as served
	at      int    // bytes of Data processed
	done    int    // entries processed
	out     []byte // pooled output; nil while it equals Data
	buf     []byte // pooled scratch space, held until Stored
}

// Next compresses the next batch if that saves enough, and returns its stored size.
func (e *Encoder) Next() int { return e.NextFrom(Block{}) }

// NextFrom is Next for a batch that Compress may have seen. It keeps no reference to the block.
func (e *Encoder) NextFrom(ready Block) int {
	length := int(e.Entries[e.done].Length)
	b := e.Data[e.at : e.at+length]
	before := len(e.out)
	if e.out == nil {
		before = e.at
	}
	e.at += length
	e.done++
	block := ready.data
	switch {
	case block != nil:
		copy(e.scratch()[before+blockPrefixLen:], block)
	case !ready.tried && looksCompressible(b):
		block = encodeBatch(e.scratch()[before+blockPrefixLen:], b)
	}
	if block == nil {
		if e.out != nil {
			e.out = append(e.out, b...)
		}
		return length
	}
	stored := blockPrefixLen + len(block)
	if e.out == nil {
		e.out = append(e.buf[:0], e.Data[:before]...)
	}
	e.out = binary.BigEndian.AppendUint32(e.out, uint32(len(block)))
	e.out = e.out[:before+stored]
	flags := len(e.Header) - (len(e.Entries)-e.done+1)*BatchEntryLen + entryAtFlags
	e.Header[flags+1] |= byte(flagCompressed)
	return stored
}

// The pool does not keep buffers below pooledBytesMin. Scratch buffers always fit a large
// segment: few are in use at once, and a single size is reused best.
const (
	pooledBytesMin  = 32 << 10
	scratchBytesMin = 1<<20 + 64<<10
)

// scratch returns the whole scratch buffer, which it borrows on first use.
func (e *Encoder) scratch() []byte {
	if e.buf == nil {
		e.buf = store.Borrow(max(e.scratchSize(), scratchBytesMin))
	}
	return e.buf[:cap(e.buf)]
}

// scratchSize is enough for the whole output plus the worst-case growth of one block.
func (e *Encoder) scratchSize() int {
	extra := 0
	for i := range e.Entries {
		n := int(e.Entries[i].Length)
		extra = max(extra, blockPrefixLen+s2.MaxEncodedLen(n)-n)
	}
	return len(e.Data) + extra
}

// Stored returns the row's data after the last Next. It copies the data out of the large
// scratch buffer, because a flush holds it for a whole SQL call.
func (e *Encoder) Stored() []byte {
	if e.out != nil {
		e.out = append(store.Borrow(max(len(e.out), pooledBytesMin)), e.out...)
	}
	store.Recycle(e.buf)
	e.buf = nil
	if e.out == nil {
		return e.Data
	}
	return e.out
}

// Release recycles the output. The result of Stored must not be used afterwards.
func (e *Encoder) Release() {
	store.Recycle(e.out)
	e.out = nil
}

// Encode returns the stored header and data of a segment that is kept in PostgreSQL.
func Encode(h Header, data []byte) (header, stored []byte) {
	h.InObject = false
	if h.Times != nil {
		stored = h.encodeMerged(data)
		return h.AppendTo(nil), stored
	}
	e := Encoder{Header: h.AppendTo(nil), Entries: h.Entries, Data: data}
	for range h.Entries {
		e.Next()
	}
	return e.Header, e.Stored()
}

// decompressedBytesMax limits the memory that a damaged row can make the broker allocate.
const decompressedBytesMax = 2 * queentype.MessageBytesMax

// decompress returns the data as served and clears flagCompressed in the entries. It
// returns data itself if no batch is compressed.
func (h *Header) decompress(data []byte) ([]byte, error) {
	if h.block {
		return decodeBlock(data)
	}
	served, compressed := int64(0), false
	for rest, i := data, 0; i < len(h.Entries); i++ {
		m := &h.Entries[i]
		stored := int64(m.Length)
		if m.Flags&flagCompressed != 0 {
			compressed = true
			block, err := compressedBlock(rest, i)
			if err != nil {
				return nil, err
			}
			if n, err := s2.DecodedLen(block); err != nil || int64(n) != int64(m.Length) || n < record.BatchHeaderLen {
				return nil, fmt.Errorf("compressed batch %d declares %d bytes, but its entry declares %d", i, n, m.Length)
			}
			stored = blockPrefixLen + int64(len(block))
		}
		if stored > int64(len(rest)) {
			return nil, fmt.Errorf("batch %d needs %d bytes, but only %d are left", i, stored, len(rest))
		}
		rest = rest[stored:]
		served += int64(m.Length)
	}
	switch {
	case !compressed:
		return data, nil
	case served > decompressedBytesMax:
		return nil, fmt.Errorf("batches decompress to %d bytes, the limit is %d", served, decompressedBytesMax)
	}
	out := store.Borrow(int(served))
	for i := range h.Entries {
		m := &h.Entries[i]
		n, length := len(out), int(m.Length)
		if m.Flags&flagCompressed == 0 {
			out, data = append(out, data[:length]...), data[length:]
			continue
		}
		block, err := compressedBlock(data, i)
		if err != nil {
			return nil, err
		}
		b, err := s2.Decode(out[n:n+length:n+length], block)
		if err != nil {
			return nil, fmt.Errorf("compressed batch %d: %w", i, err)
		}
		// S2 blocks have no checksum, so verify the batch's.
		if !record.ValidCRC(b) {
			return nil, fmt.Errorf("compressed batch %d does not match its CRC", i)
		}
		out, data = out[:n+length], data[blockPrefixLen+len(block):]
		m.Flags &^= flagCompressed
	}
	return append(out, data...), nil // New rejects trailing bytes
}

// compressedBlock returns the S2 block at the start of src. i is the batch's index, for
// errors.
func compressedBlock(src []byte, i int) ([]byte, error) {
	if len(src) < blockPrefixLen {
		return nil, fmt.Errorf("compressed batch %d is truncated to %d bytes", i, len(src))
	}
	n := binary.BigEndian.Uint32(src)
	src = src[blockPrefixLen:]
	if int64(n) > int64(len(src)) {
		return nil, fmt.Errorf("compressed batch %d needs %d bytes, but only %d are left", i, n, len(src))
	}
	return src[:n], nil
}
