package dedup

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// spreadBlocks makes n blocks of size ids each, at consecutive offsets.
func spreadBlocks(rng *rand.ChaCha8, n, size int) []*block {
	bs := make([]*block, n)
	off := int64(0)
	for i := range bs {
		var h hot
		for range size {
			h.add(rng.Uint64()&^leafMask, off, off)
			off++
		}
		bs[i] = h.seal()
	}
	return bs
}

// missing returns a key from the blocks for which the filter misses a leaf that holds it.
func missing(f *filter, blocks []*block) (uint64, bool) {
	for _, b := range blocks {
		for _, k := range b.keys {
			at := b.span(int(k & leafMask))
			if !slices.ContainsFunc(f.find([]uint64{k &^ leafMask}, nil), func(s hit) bool { return s.From <= at.From && at.To <= s.To }) {
				return k, true
			}
		}
	}
	return 0, false
}

func FuzzFilter(f *testing.F) {
	f.Fuzz(rapid.MakeFuzz(func(t *rapid.T) {
		var blocks []*block
		off := int64(0)
		for range rapid.IntRange(1, 6).Draw(t, "blocks") {
			var h hot
			for _, k := range rapid.SliceOfN(rapid.Uint64(), 1, 50).Draw(t, "keys") {
				h.add(k&^leafMask, off, off)
				off++
			}
			blocks = append(blocks, h.seal())
		}
		var b builder
		f, err := b.build(t.Context(), blocks, planesMax)
		if err != nil {
			t.Fatal(err)
		}
		if k, bad := missing(f, blocks); bad {
			t.Fatalf("%x is not found", k)
		}
	}))
}
