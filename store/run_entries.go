package store

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// runBlockIDs is the average number of 8-byte entries in a block of a run. At most about one block
// in ten thousand exceeds the 245 entries that PostgreSQL stores inline, without TOAST.
const runBlockIDs = 190

// runEntries holds the entries of a run. The high half of an entry is its key, the first 32 bits of
// a hash. The low half is the id's offset relative to the run's first offset. Entries therefore
// sort by key, then by offset. Different hashes may share a key, so SQL confirms each hit in
// log_txns.
type runEntries []int64

// runEntry builds an entry. off must be within the limit that spansRun checks.
func runEntry(h *[16]byte, off int64) int64 {
	return int64(binary.BigEndian.Uint32(h[:4]))<<32 | off
}

// blockOf returns the index of the block that holds an entry. The blocks divide the key space into
// equal, ascending ranges. runs_probe must use the same formula.
func blockOf(entry int64, blocks int) int {
	return int(((entry>>32 + 1<<31) * int64(blocks)) >> 32)
}

// sorted returns the entries in ascending order, and the end index of each block. Blocks average
// about perBlock entries. Hashes are uniformly distributed, so it uses a bucket sort on their
// prefix.
func (e runEntries) sorted(perBlock int) (sorted []int64, ends []int32) {
	const perBucket = 8
	shift := 64 - max(1, bits.Len(uint(len(e)/perBucket)))
	bucket := func(x int64) uint64 { return (uint64(x) ^ 1<<63) >> shift }
	to := make([]int32, 1<<(64-shift)+1) // the next write position of each bucket
	for _, x := range e {
		to[bucket(x)+1]++
	}
	for i := 1; i < len(to); i++ {
		to[i] += to[i-1]
	}
	sorted = make([]int64, len(e))
	for _, x := range e {
		at := &to[bucket(x)]
		sorted[*at] = x
		*at++
	}
	begin := int32(0)
	for _, end := range to[:len(to)-1] { // each position is now the end of its bucket
		slices.Sort(sorted[begin:end])
		begin = end
	}
	ends = make([]int32, (len(sorted)+perBlock-1)/perBlock)
	for i, x := range sorted {
		ends[blockOf(x, len(ends))] = int32(i + 1)
	}
	for i := 1; i < len(ends); i++ {
		ends[i] = max(ends[i], ends[i-1]) // an empty block ends where the previous one does
	}
	return sorted, ends
}
