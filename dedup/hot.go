package dedup

import (
	"slices"
)

// hotIDsMin is the initial capacity of a hot buffer.
const hotIDsMin = 8

// hot buffers a partition's newest IDs in arrival order. It starts small and doubles up to
// blockIDsMax.
type hot struct {
	leaves
	oldest, newest int64
	keys           []uint64
}

// add appends one ID. The caller must seal the buffer when it reaches blockIDsMax.
func (h *hot) add(k uint64, offset, created int64) {
	n := len(h.keys)
	if n == 0 {
		h.oldest = created
	}
	if n%leafIDs == 0 {
		h.starts = append(h.starts, offset)
	}
	if n == cap(h.keys) { // append does not always double the capacity
		h.keys = append(make([]uint64, 0, max(hotIDsMin, 2*n)), h.keys...)
	}
	h.keys = append(h.keys, k)
	h.to, h.newest = offset, created
}

// find appends the span of each leaf that holds one of the sorted keys. It scans
// the buffer once, however many keys are asked for.
func (h *hot) find(keys []uint64, hits []hit) []hit {
	var seen [64]uint64 // bitmap of the queried keys, indexed by 12 of their bits
	for _, k := range keys {
		seen[k>>(leafBits+6)&63] |= 1 << (k >> leafBits & 63)
	}
	for i, k := range h.keys {
		if seen[k>>(leafBits+6)&63]&(1<<(k>>leafBits&63)) == 0 {
			continue
		}
		if _, ok := slices.BinarySearch(keys, k); ok {
			hits = append(hits, hit{k, h.span(i / leafIDs)})
		}
	}
	return hits
}

// seal converts the buffer into a block and resets it. The block takes over a full key slice. A
// partly filled slice is copied, so that the block does not retain unused capacity.
func (h *hot) seal() *block {
	keys := h.keys
	if len(keys) < cap(keys) {
		keys = slices.Clip(slices.Clone(keys))
	}
	for i := range keys {
		keys[i] |= uint64(i / leafIDs)
	}
	slices.Sort(keys)
	b := &block{leaves: h.leaves, newest: h.newest, keys: keys}
	*h = hot{}
	return b
}

// bytes returns the size of the buffer's slices. The struct itself is counted with the memory.
func (h *hot) bytes() int64 { return 8 * int64(cap(h.keys)+cap(h.starts)) }
