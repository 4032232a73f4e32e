//go:build long && !race

package dedup

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestBlockFindsWhatItHoldsAndNothingElse(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		keys := keysLike(t, "keys", rapid.IntRange(1, 600).Draw(t, "n"))
		var h hot
		model := map[uint64][]int64{}
		for i, k := range keys {
			k &^= leafMask
			h.add(k, int64(i), int64(i))
			model[k] = append(model[k], int64(i))
		}
		ask := append(keysLike(t, "asked", 200), keys...)
		for _, k := range keys {
			ask = append(ask, k-leafMask-1, k+leafMask+1)
		}
		check := func(what string, find func(k uint64) []hit) {
			for _, k := range append(ask, 0, ^uint64(0)) {
				k &^= leafMask
				var want []Span
				for _, off := range model[k] {
					from := off / leafIDs * leafIDs
					want = append(want, Span{from, min(from+leafIDs, int64(len(keys))) - 1})
				}
				var got []Span
				for _, at := range find(k) {
					if at.key != k {
						t.Fatalf("%s: %x is found as %x", what, k, at.key)
					}
					got = append(got, at.Span)
				}
				got = mergeSpans(got)
				if !slices.Equal(got, mergeSpans(want)) {
					t.Fatalf("%s: %x is found in %v among %d keys, want %v", what, k, got, len(keys), want)
				}
			}
		}
		check("hot", func(k uint64) []hit { return h.find([]uint64{k}, nil) })
		b := h.seal()
		check("sealed", func(k uint64) []hit { return b.find(k, nil) })
		var parts []*block
		for off, rest := int64(0), keys; len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "part") / leafIDs * leafIDs // whole leaves, as above
			if n == 0 {
				n = min(leafIDs, len(rest))
			}
			for _, k := range rest[:n] {
				h.add(k&^leafMask, off, off)
				off++
			}
			parts, rest = append(parts, h.seal()), rest[n:]
		}
		all := merge(parts)
		check("merged", func(k uint64) []hit { return all.findAll([]uint64{k}, nil) })
		slices.Sort(ask)
		at := 0
		for _, got := range all.findAll(ask, nil) { // a batch lookup returns hits in query order
			for ask[at] != got.key {
				at++
				if at == len(ask) {
					t.Fatalf("%x is found and was not asked for", got.key)
				}
			}
		}
		if !slices.IsSorted(all.keys) || len(all.keys) != len(keys) || all.to != b.to || all.newest != b.newest || !slices.Equal(all.starts, b.starts) {
			t.Fatalf("merged: %d keys of %d, leaves at %v, up to %d, newest %d", len(all.keys), len(keys), all.starts, all.to, all.newest)
		}
		if !slices.IsSorted(b.keys) || b.starts[0] != 0 || b.to != int64(len(keys)-1) || b.newest != int64(len(keys)-1) {
			t.Fatalf("from %d to %d, newest %d of %d keys", b.starts[0], b.to, b.newest, len(keys))
		}
		if len(h.keys) != 0 || cap(h.keys) != 0 {
			t.Fatal("the buffer still has what it handed off")
		}
	})
}
