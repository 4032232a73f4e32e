package dedup

import (
	"math/bits"
	"slices"
	"unsafe"
)

// sieve is a Bloom filter over a memory's blocks and hot buffer. Most IDs are new, and the sieve
// rules out nearly all of those by reading one cache line each. It has false positives but no false
// negatives.
//
// It is a split block Bloom filter with 512-bit lines, in which a key sets one bit in each word of
// its line (Putze, Sanders and Singler, 2007; Lang et al., 2019). Keys are never removed. Once the
// number of keys has doubled, the sieve is rebuilt from the current blocks.
type sieve struct {
	lines []sieveLine
	left  int64 // keys that can be added before a rebuild is due
}

type sieveLine [8]uint64

const (
	sieveIDsMin     = 2 * blockIDsMax // with fewer IDs, searching the blocks is just as cheap
	sieveBitsPerID  = 16              // when built; half as many by the time a rebuild is due
	sieveBitsOfLine = 512
)

func sieveLines(ids int64) int64 { return max(1, ids*sieveBitsPerID/sieveBitsOfLine) }

func sieveBytes(ids int64) int64 {
	return int64(unsafe.Sizeof(sieve{})) + sieveLines(ids)*int64(unsafe.Sizeof(sieveLine{}))
}

// newSieve builds a sieve, sized for ids keys, from the keys of the blocks.
func newSieve(blocks []*block, ids int64) *sieve {
	s := &sieve{lines: make([]sieveLine, sieveLines(ids)), left: ids}
	for _, b := range blocks {
		s.addAll(b.keys)
	}
	return s
}

// place returns the key's line, and a hash that selects one bit per word, using six bits for each.
func (s *sieve) place(k uint64) (*sieveLine, uint64) {
	k &^= leafMask
	at, _ := bits.Mul64(k, uint64(len(s.lines)))
	return &s.lines[at], mix(k, 0)
}

func (s *sieve) add(k uint64) {
	line, h := s.place(k)
	for i := range line {
		line[i] |= 1 << (h & 63)
		h >>= 6
	}
}

func (s *sieve) addAll(keys []uint64) {
	for _, k := range keys {
		s.add(k)
	}
}

// pass filters keys in place, keeping in order those that the sieve may contain. The loop does not
// branch on the result, so the cache misses of many keys overlap.
func (s *sieve) pass(keys []uint64) []uint64 {
	n := 0
	for _, k := range keys {
		line, h := s.place(k)
		all := line[0] >> (h & 63) & (line[1] >> (h >> 6 & 63)) & (line[2] >> (h >> 12 & 63)) & (line[3] >> (h >> 18 & 63)) &
			(line[4] >> (h >> 24 & 63)) & (line[5] >> (h >> 30 & 63)) & (line[6] >> (h >> 36 & 63)) & (line[7] >> (h >> 42 & 63))
		keys[n] = k
		n += int(all & 1)
	}
	return keys[:n]
}

func (s *sieve) bytes() int64 {
	if s == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*s)) + int64(len(s.lines))*int64(unsafe.Sizeof(sieveLine{}))
}

// nextSieve plans a first sieve or a rebuild, if one is due and the blocks hold at least idsMin
// IDs. A memory with filters gets no sieve.
func (m *memory) nextSieve(idsMin int64) (plan, bool) {
	if len(m.filters) > 0 || m.sieve != nil && m.sieve.left > 0 {
		return plan{}, false
	}
	p := plan{kind: toSieve}
	for _, b := range m.blocks {
		p.ids += int64(len(b.keys))
	}
	if p.ids < idsMin {
		return plan{}, false
	}
	p.blocks = slices.Clone(m.blocks)
	return p, true
}

// sift installs a new sieve that was built from the blocks up to offset upTo. It first adds the
// keys that arrived after those blocks.
func (m *memory) sift(s *sieve, upTo int64) {
	for i := len(m.blocks) - 1; i >= 0 && m.blocks[i].to > upTo; i-- {
		s.addAll(m.blocks[i].keys)
	}
	s.addAll(m.hot.keys)
	m.dropSieve()
	m.size += s.bytes()
	m.sieve = s
}

// dropSieve removes the sieve, if there is one, and updates m.size.
func (m *memory) dropSieve() {
	m.size -= m.sieve.bytes()
	m.sieve = nil
}
