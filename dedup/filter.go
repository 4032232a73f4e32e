package dedup

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"unsafe"
)

// filter replaces a run of blocks with a few bytes per ID. A lookup returns the leaf that may hold
// the key, or nothing. It has false positives but no false negatives.
//
// It is a binary fuse filter (Graf and Lemire, 2022) with four cells per key. The cells encode a
// leaf number as well as a fingerprint. The XOR of a key's four cells is this 24-bit value:
//
//	[ fingerprint: 8 bits ][ leaf number: leafBits ][ fingerprint: the remaining bits ]
//
// The upper 16 bits of each cell are stored in main, and the lower 8 in up to four planes of 2 bits
// each. Bit positions are independent under XOR, so the lowest plane can be dropped at any time
// without the original keys. This is called thinning. Losing fingerprint bits causes more false
// positives, and losing bits of the leaf number widens a hit to several leaves. Either way, SQL
// reads about ids/2^bits IDs needlessly per key looked up, where bits is the remaining width of a
// cell.
type filter struct {
	leaves   // oldest first; each combines several block leaves
	newest   int64
	ids      int64
	leafBits uint8
	shift    uint8 // 64 minus the number of key bits that select the shard
	shards   []shard
	main     []uint16
	planes   [][]byte
	repeats  []repeat // sorted
}

// shard is an independent table for the keys with one prefix. Building one shard at a time limits
// the scratch memory.
type shard struct {
	seed       uint64
	at         uint32 // index of the shard's first cell
	starts     uint32 // number of possible positions for a key's first cell
	segment    uint32 // cells per segment; a power of two
	segmentTop uint32 // segment - 1, used as a mask
}

// repeat records an additional leaf for a key that occurs in several. The cells hold only the
// first.
type repeat struct {
	key  uint64
	leaf uint32
}

const (
	valueBits   = 24
	mainBits    = 16
	mixBits     = 8 // leading fingerprint bits; 1 in 256 absent keys passes them and reads the planes
	planesMax   = (valueBits - mainBits) / 2
	leavesMax   = 1 << 14
	shardIDsMax = 1 << 18
	triesMax    = 40
	// Segments are short so that a key's four cells lie within two or three memory pages.
	segmentLogMin, segmentLogMax = 4, 10
	growEvery                    = 4 // a shard is enlarged after this many failed attempts
	mixFactor                    = 0xff51afd7ed558ccd
	mixFactorTwo                 = 0xc4ceb9fe1a85ec53
)

// scratchBytes estimates the temporary memory needed to build a filter of n IDs.
func scratchBytes(n int64) int64 {
	n = min(n, shardIDsMax+shardIDsMax/32) // one shard is built at a time, and shards are about equal
	return n * (16 + 4 + 4 + 6*5/4 + 4*5/4 + 4)
}

// filterBytes estimates the size of a filter of n IDs.
func filterBytes(n int64, planes int) int64 {
	return n/(leafIDs<<filterLeafLog)*8 + int64(float64(n)*cellsPerID(int(min(n, shardIDsMax)))*float64(mainBits+2*planes)/8) + 4096
}

func (f *filter) bytes() int64 {
	n := int64(unsafe.Sizeof(*f)) + int64(unsafe.Sizeof(f)) +
		8*int64(cap(f.starts)) +
		int64(cap(f.shards))*int64(unsafe.Sizeof(shard{})) +
		int64(cap(f.repeats))*int64(unsafe.Sizeof(repeat{})) +
		2*int64(cap(f.main)) + int64(cap(f.planes))*int64(unsafe.Sizeof([]byte{}))
	for _, p := range f.planes {
		n += int64(cap(p))
	}
	return n
}

// find appends the span of each leaf that may hold one of the keys. It handles the keys in groups,
// computing all positions before reading any cell, so that the cache misses overlap. With hundreds
// of MB of filters, nearly every cell read is a miss.
func (f *filter) find(keys []uint64, hits []hit) []hit {
	const stride = 16
	var at [stride][4]uint32
	var sum, want [stride]uint16
	for len(keys) > 0 {
		n := min(stride, len(keys))
		for i, k := range keys[:n] {
			s := &f.shards[k>>f.shift]
			h := mix(k, s.seed)
			at[i][0], at[i][1], at[i][2], at[i][3] = s.cells(h)
			want[i] = uint16(f.fingerprint(h) >> (valueBits - mainBits))
		}
		for i := range n {
			p := &at[i]
			sum[i] = f.main[p[0]] ^ f.main[p[1]] ^ f.main[p[2]] ^ f.main[p[3]]
		}
		for i, k := range keys[:n] {
			if (sum[i]^want[i])>>(mainBits-mixBits) != 0 {
				continue
			}
			if from, to, ok := f.leaf(k); ok {
				hits = append(hits, hit{k, Span{f.span(from).From, f.span(to).To}})
				hits = f.findRepeats(k, hits)
			}
		}
		keys = keys[n:]
	}
	return hits
}

func (f *filter) findRepeats(k uint64, hits []hit) []hit {
	i, _ := slices.BinarySearchFunc(f.repeats, k, func(r repeat, k uint64) int { return cmp.Compare(r.key, k) })
	for ; i < len(f.repeats) && f.repeats[i].key == k; i++ {
		hits = append(hits, hit{k, f.span(int(f.repeats[i].leaf))})
	}
	return hits
}

// leaf returns the range of leaves that may hold the key. The range is a single leaf unless
// thinning removed bits of the leaf number. For a key in several leaves, it covers the first.
func (f *filter) leaf(k uint64) (from, to int, ok bool) {
	s := &f.shards[k>>f.shift]
	h := mix(k, s.seed)
	a, b, c, d := s.cells(h)
	v := uint32(f.main[a]^f.main[b]^f.main[c]^f.main[d]) << (valueBits - mainBits)
	for i, p := range f.planes {
		y := p[a>>2]>>(a&3*2) ^ p[b>>2]>>(b&3*2) ^ p[c>>2]>>(c&3*2) ^ p[d>>2]>>(d&3*2)
		v |= uint32(y&3) << (6 - 2*i)
	}
	unknown := uint32(1)<<(valueBits-mainBits-2*len(f.planes)) - 1
	number := f.numberMask()
	if (v^f.fingerprint(h))&^number&^unknown != 0 {
		return 0, 0, false
	}
	shift := valueBits - mixBits - f.leafBits
	from = int(v & number >> shift)
	to = min(int((v|unknown)&number>>shift), len(f.starts)-1)
	return from, to, from <= to
}

// numberMask returns the bits of a value that hold the leaf number.
func (f *filter) numberMask() uint32 {
	return (1<<f.leafBits - 1) << (valueBits - mixBits - f.leafBits)
}

// fingerprint returns the expected value for the mixed key h, with the leaf number bits cleared.
func (f *filter) fingerprint(h uint64) uint32 {
	return uint32(h*0x9e3779b97f4a7c15>>(64-valueBits)) &^ f.numberMask()
}

func mix(k, seed uint64) uint64 {
	h := k + seed
	h = (h ^ h>>33) * mixFactor
	h = (h ^ h>>33) * mixFactorTwo
	return h ^ h>>33
}

// cells returns the four cell indexes for the mixed key h, one in each of four consecutive
// segments.
func (s *shard) cells(h uint64) (a, b, c, d uint32) {
	hi, _ := bits.Mul64(h, uint64(s.starts))
	first := uint32(hi)
	a = s.at + first
	b = s.at + ((first + s.segment) ^ uint32(h)&s.segmentTop)
	c = s.at + ((first + 2*s.segment) ^ uint32(h>>16)&s.segmentTop)
	d = s.at + ((first + 3*s.segment) ^ uint32(h>>32)&s.segmentTop)
	return a, b, c, d
}

// thin drops all but the first n planes.
func (f *filter) thin(n int) {
	for len(f.planes) > n {
		f.planes[len(f.planes)-1] = nil
		f.planes = f.planes[:len(f.planes)-1]
	}
}

// cellsPerID returns the cells per key that a shard of n keys needs to build in few attempts.
func cellsPerID(n int) float64 {
	if n < 2 {
		return 2
	}
	return max(1.075, 0.77+0.305*math.Log(600_000)/math.Log(float64(n)))
}

// cellCount returns the number of cells in the shard.
func (s *shard) cellCount() int { return int(s.starts + 3*s.segment) }

func (s *shard) cellsOf(k uint64) [4]uint32 {
	a, b, c, d := s.cells(mix(k, s.seed))
	return [4]uint32{a, b, c, d}
}
