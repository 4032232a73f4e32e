package dedup

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"unsafe"
)

// blockIDsMax is the number of IDs at which the hot buffer is sealed into a block. It is a power of
// two, so a buffer that grew by doubling is exactly full and needs no copy.
const blockIDsMax = 4096

// A leaf is a run of leafIDs consecutive IDs in a block. A block records each ID's leaf instead of
// its offset, so SQL reads about leafIDs IDs per hit. The leaf number is stored in the low leafBits
// of the key. A filter has fewer bits for the number, so each of its leaves combines several block
// leaves.
const (
	leafIDs       = 16
	leafBits      = 16
	leafMask      = 1<<leafBits - 1
	filterLeafLog = 4 // log₂ of the block leaves per filter leaf
)

// A block above level 0 is merged from mergedBlocks blocks of the level below. Its index maps each
// key prefix to a bucket of a few keys, so a lookup touches about two cache lines whatever the size
// of the block.
const (
	mergedBlocks   = 4
	bucketKeysLog  = 3  // approximate log₂ of the keys per bucket
	bucketKeysMany = 32 // larger buckets (crafted IDs) use binary search and a general sort
)

// key returns the first 48 bits of the hash, which is all the cache keeps. A collision between two
// IDs costs one narrow search in SQL: with 10^7 cached IDs, once in 3·10^7 lookups. It cannot cause
// a false duplicate, because only SQL decides.
func (h Hash) key() uint64 { return binary.BigEndian.Uint64(h[:8]) &^ leafMask }

// Span is an inclusive range of offsets.
type Span struct{ From, To int64 }

// block is an immutable run of consecutive IDs, sorted by key.
type block struct {
	leaves
	newest int64    // creation time of the newest ID, in Unix nanoseconds
	keys   []uint64 // sorted; the low bits hold the leaf number
	index  []uint32 // above level 0: the position of each prefix's first key, then len(keys)
	shift  uint8    // 64 minus the prefix length in bits
	level  uint8
}

// leaves divides a range of offsets into consecutive spans. starts holds the first offset of each
// leaf, and to is the last offset of the last leaf.
type leaves struct {
	starts []int64
	to     int64
}

func (l *leaves) span(i int) Span {
	if i+1 < len(l.starts) {
		return Span{l.starts[i], l.starts[i+1] - 1}
	}
	return Span{l.starts[i], l.to}
}

// bytes returns the size of the block, including its pointer in memory.blocks.
func (b *block) bytes() int64 {
	return int64(unsafe.Sizeof(*b)) + 8*int64(cap(b.keys)) + 8*int64(cap(b.starts)) + 4*int64(cap(b.index)) +
		int64(unsafe.Sizeof(b))
}

// find appends the span of each leaf that holds the key.
func (b *block) find(k uint64, hits []hit) []hit {
	for i := lowerBound(b.keys, k); i < len(b.keys) && b.keys[i]&^leafMask == k; i++ {
		hits = append(hits, hit{k, b.span(int(b.keys[i] & leafMask))})
	}
	return hits
}

// merge combines consecutive blocks, which must have at most leafMask+1 leaves in total. Keys are
// uniformly distributed, so a counting sort by prefix leaves only small buckets to sort.
func merge(blocks []*block) *block {
	n, leaves := 0, 0
	for _, b := range blocks {
		n, leaves = n+len(b.keys), leaves+len(b.starts)
	}
	last := blocks[len(blocks)-1]
	out := &block{newest: last.newest, level: last.level + 1, keys: make([]uint64, n)}
	out.to, out.starts = last.to, make([]int64, 0, leaves)
	prefix := max(1, bits.Len(uint(n))-1-bucketKeysLog)
	out.shift = uint8(64 - prefix)
	out.index = make([]uint32, 1<<prefix+1)
	for _, b := range blocks {
		for _, k := range b.keys {
			out.index[k>>out.shift+1]++
		}
	}
	for i := 1; i < len(out.index); i++ {
		out.index[i] += out.index[i-1]
	}
	for _, b := range blocks {
		first := uint64(len(out.starts))
		out.starts = append(out.starts, b.starts...)
		for _, k := range b.keys {
			at := &out.index[k>>out.shift]
			out.keys[*at] = k + first
			*at++
		}
	}
	// Each index entry now points to its bucket's end, which is the start of the next bucket.
	copy(out.index[1:], out.index)
	out.index[0] = 0
	for i := range len(out.index) - 1 {
		sortKeys(out.keys[out.index[i]:out.index[i+1]])
	}
	return out
}

// sortKeys sorts one bucket. It uses insertion sort unless the bucket is large, as it can be with
// IDs crafted to share a prefix.
func sortKeys(keys []uint64) {
	if len(keys) > bucketKeysMany {
		slices.Sort(keys)
		return
	}
	for i := 1; i < len(keys); i++ {
		for j := i; j > 0 && keys[j] < keys[j-1]; j-- {
			keys[j], keys[j-1] = keys[j-1], keys[j]
		}
	}
}

// findAll appends the span of each leaf that holds one of the keys. It handles the keys in groups,
// reading all index entries before any bucket, so that the cache misses overlap.
func (b *block) findAll(keys []uint64, hits []hit) []hit {
	if b.index == nil {
		for _, k := range keys {
			hits = b.find(k, hits)
		}
		return hits
	}
	const stride = 16
	var at, to [stride]uint32
	var first [stride]uint64
	for len(keys) > 0 {
		n := min(stride, len(keys))
		for i, k := range keys[:n] {
			p := k >> b.shift
			at[i], to[i] = b.index[p], b.index[p+1]
		}
		for i := range n {
			if at[i] < to[i] {
				first[i] = b.keys[at[i]]
			}
		}
		for i, k := range keys[:n] {
			if at[i] == to[i] || first[i]&^leafMask > k {
				continue
			}
			bucket := b.keys[at[i]:to[i]]
			j := 0
			if len(bucket) > bucketKeysMany {
				j, _ = slices.BinarySearch(bucket, k)
			}
			for ; j < len(bucket) && bucket[j]&^leafMask <= k; j++ {
				if bucket[j]&^leafMask == k {
					hits = append(hits, hit{k, b.span(int(bucket[j] & leafMask))})
				}
			}
		}
		keys = keys[n:]
	}
	return hits
}

// lowerBound returns the index of the first key that is at least k. It starts at the position
// expected for uniformly distributed keys and scans a short distance. If the keys are skewed, it
// falls back to binary search.
func lowerBound(keys []uint64, k uint64) int {
	const walk = 64
	n := len(keys)
	if n == 0 {
		return 0
	}
	hi, _ := bits.Mul64(k, uint64(n))
	i := int(hi)
	if keys[i] < k {
		for end := min(n, i+walk); i < end && keys[i] < k; {
			i++
		}
		if i < n && keys[i] < k {
			rest, _ := slices.BinarySearch(keys[i:], k)
			i += rest
		}
		return i
	}
	for end := max(0, i-walk); i > end && keys[i-1] >= k; {
		i--
	}
	if i > 0 && keys[i-1] >= k {
		i, _ = slices.BinarySearch(keys[:i], k)
	}
	return i
}
