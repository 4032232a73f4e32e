//go:build long && !race

package dedup

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Merging changes a memory's size and the width of its suspects. It never loses an ID in the
// window, even if blocks expire between planning and installing.
func TestMergedMemoryMissesNothing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := newMemory(-1, 1<<40)
		type stored struct {
			key     uint64
			off, at int64
		}
		var all []stored
		now, bound, target := int64(0), int64(0), int64(rapid.SampledFrom([]int{1, 500, 5000}).Draw(t, "target"))
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1)) // chooses the keys to look up
		dense, blockIDs := rapid.Bool().Draw(t, "dense"), rapid.SampledFrom([]int64{100, 2000, 1 << 20}).Draw(t, "ids of a block")
		sieveIDs := rapid.SampledFrom([]int64{1, 300, 1 << 20}).Draw(t, "ids of the first sieve")
		var b builder
		n := 0
		// store adds the given number of blocks of size IDs. A size of 2 leaves the IDs unsealed.
		store := func(blocks, size int) {
			for range blocks {
				now++
				for range size {
					k := id(n).key()
					if n%3 == 2 { // repeat an earlier ID, old or recent
						k = all[n*n%len(all)].key
					}
					off := int64(n)
					m.add(k, off, now)
					m.verified = off
					all = append(all, stored{k, off, now})
					n++
				}
				if len(m.hot.keys) > 0 && size != 2 {
					m.seal()
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"blocks": func(*rapid.T) {
				size := rapid.SampledFrom([]int{1, 3, 50, 300}).Draw(t, "size")
				store(rapid.IntRange(1, 40-size/10).Draw(t, "n"), size)
			},
			"merge": func(*rapid.T) {
				for {
					p, ok := m.nextSieve(sieveIDs)
					if !ok {
						p, ok = m.next(target, dense, blockIDs)
					}
					if !ok {
						return
					}
					var r merged
					switch p.kind {
					case toFilter:
						f, err := b.build(t.Context(), p.blocks, p.planes)
						if err != nil {
							t.Fatal(err)
						}
						r.filter = f
					case toSieve:
						r.sieve = newSieve(p.blocks, p.ids)
					case toBlock:
						r.block = merge(p.blocks)
					}
					if rapid.Bool().Draw(t, "appends meanwhile") {
						store(rapid.IntRange(1, 20).Draw(t, "sealed"), 3)
						store(1, 2)
					}
					if rapid.Bool().Draw(t, "meanwhile") {
						bound = max(bound, rapid.Int64Range(0, now+1).Draw(t, "bound"))
						m.expire(bound)
					}
					if rapid.Bool().Draw(t, "thin") {
						m.thin(1 << 40)
					}
					m.install(p, r)
				}
			},
			"expire": func(*rapid.T) {
				bound = max(bound, rapid.Int64Range(0, now+1).Draw(t, "bound"))
				m.expire(bound)
			},
			"": func(*rapid.T) {
				for range 200 {
					if len(all) == 0 {
						break
					}
					s := all[rng.IntN(len(all))]
					if s.at < bound {
						continue
					}
					if !slices.ContainsFunc(spansOf(m, []uint64{s.key}), func(sp Span) bool { return sp.From <= s.off && s.off <= sp.To }) {
						t.Fatalf("offset %d of time %d is not found, the bound is %d", s.off, s.at, bound)
					}
				}
				var size, ids int64
				last := int64(-1)
				order := func(sp Span) {
					if sp.From <= last {
						t.Fatalf("%v follows %d", sp, last)
					}
					last = sp.To
				}
				for _, f := range m.filters {
					size, ids = size+f.bytes(), ids+f.ids
					for i := range f.starts {
						order(f.span(i))
					}
				}
				for _, b := range m.blocks {
					size, ids = size+b.bytes(), ids+int64(len(b.keys))
					order(Span{b.starts[0], b.to})
				}
				if len(m.filters) > 0 && m.sieve != nil {
					t.Fatalf("%d filters and a sieve", len(m.filters))
				}
				size += m.sieve.bytes()
				if size != m.size || ids+int64(len(m.hot.keys)) != m.ids {
					t.Fatalf("%d bytes and %d ids are counted as %d and %d", size, ids, m.size, m.ids)
				}
			},
		})
	})
}
