package dedup

import (
	"cmp"
	"fmt"
	"slices"
	"time"
	"unsafe"
)

// memory holds the cached IDs of one partition. It is a pure data structure: it takes no locks and
// reads no clock. The IDs are in three tiers, listed oldest first, plus a Bloom filter:
//
//	filters   approximate, a few bytes per ID                 (filter.go)
//	blocks    sorted and immutable; older ones are larger     (block.go)
//	hot       a buffer in arrival order                       (hot.go)
//	sieve     a Bloom filter over blocks and hot              (sieve.go)
//
// # The invariant
//
// memory contains every hash stored at an offset in (from, verified], and no offset at or below
// from is in the dedup window. A lookup may return false positives but never false negatives. So a
// hash that find does not return is not stored in the window at or below verified.
//
// The window follows the database clock, which can be set back. The invariant therefore holds only
// while the window starts at or after lost.
//
// Only these functions change verified or from, and each preserves the invariant:
//
//   - newMemory starts with an empty range, for an empty partition or a load that is about to begin.
//   - commit adds a row that starts at verified+1. Offsets are assigned without gaps under the
//     partition's row lock, so no offset is skipped. The hashes are added before verified advances.
//   - read does the same for a row from a snapshot of everything above verified. The snapshot omits
//     only rows older than the window plus slack, and these precede all other rows. So only the
//     first row can skip offsets. The skipped offsets and all earlier ones have left the window,
//     and they only get older.
//   - readAll advances verified to the end of the snapshot's newest row. If that row was not read,
//     it is outside the window, and so are all earlier rows.
//   - expire drops whole filters and blocks from the front if their newest ID is older than a
//     bound, and raises lost past that ID. The bound is never later than the start of the window by
//     the database clock. Creation times never decrease within a partition, so all earlier offsets
//     are outside the window too.
type memory struct {
	from, verified int64
	told           int64 // highest offset covered by a snapshot; commits up to it are ignored
	window         int64 // nanoseconds

	filters []*filter
	blocks  []*block
	hot     hot
	sieve   *sieve // nil if there are few IDs, there are filters, or memory is short
	planes  uint8  // bit planes per filter; reduced under memory pressure

	ids  int64 // number of IDs in all tiers
	size int64 // bytes of filters, blocks and sieve

	// No ID created at or after lost (Unix nanoseconds) has been expired or omitted by a load. hole
	// is set while a load or catch-up in flight has skipped offsets. Their age is unknown until
	// readAll raises lost, so the memory must not serve lookups until then.
	lost int64
	hole bool

	// The database clock was at least clock (Unix nanoseconds) at local time at.
	clock int64
	at    time.Time
}

// outcome is the result of adding a row to a memory.
type outcome int

const (
	followed   outcome = iota // added
	known                     // ignored, because it is already covered
	gap                       // not added, because earlier offsets are missing
	impossible                // not added, because it overlaps cached offsets
)

// newMemory returns an empty memory. The caller guarantees that no offset at or below verified is in the
// window.
func newMemory(verified int64, window time.Duration) *memory {
	return &memory{from: verified, verified: verified, told: verified, window: int64(window), planes: planesMax}
}

// commit adds an append that this process committed. hashes has one element per offset, or is empty
// if all messages were minted.
func (m *memory) commit(base, end int64, created int64, hashes []Hash) outcome {
	switch {
	case end <= m.told:
		return known
	case base > m.verified+1:
		return gap
	case base <= m.verified:
		return impossible
	}
	m.follow(base, end, created, hashes)
	return followed
}

// read adds a row from a snapshot. The snapshot must start at or below verified and deliver its
// rows in order. first marks its first row, which may skip offsets because the snapshot omits rows
// older than the window.
func (m *memory) read(base, end int64, created int64, hashes []Hash, first bool) outcome {
	switch {
	case end <= m.verified:
		m.told = max(m.told, end)
		return known
	case base > m.verified+1 && !first:
		return gap
	case base <= m.verified:
		return impossible
	}
	if base > m.verified+1 {
		m.from, m.verified, m.hole = base-1, base-1, true
	}
	m.follow(base, end, created, hashes)
	m.told = end
	return followed
}

// readAll completes a series of read calls. verified is the last offset of the snapshot's newest
// row. All rows that the snapshot omitted were created before since.
func (m *memory) readAll(verified, since int64) {
	if verified > m.verified { // the newest row is outside the window
		m.from, m.verified, m.hole = verified, verified, true
	}
	if m.hole {
		m.lost, m.hole = max(m.lost, since), false
	}
	m.told = max(m.told, verified)
}

func (m *memory) follow(base, end int64, created int64, hashes []Hash) {
	if len(hashes) != 0 && int64(len(hashes)) != end-base+1 {
		panic(fmt.Sprintf("BUG: %d hashes for offsets %d to %d", len(hashes), base, end))
	}
	for i := range hashes {
		if !hashes[i].IsMinted() {
			m.add(hashes[i].key(), base+int64(i), created)
		}
	}
	m.verified = end
}

// expire drops each filter, block or hot buffer whose IDs were all created before bound. It reports
// whether it dropped any IDs.
func (m *memory) expire(bound int64) bool {
	before := m.ids
	for len(m.filters) > 0 && m.filters[0].newest < bound {
		f := m.filters[0]
		m.discard(f.to, f.newest, f.ids, f.bytes())
		m.filters = dropFirst(m.filters)
	}
	for len(m.filters) == 0 && len(m.blocks) > 0 && m.blocks[0].newest < bound {
		b := m.blocks[0]
		m.discard(b.to, b.newest, int64(len(b.keys)), b.bytes())
		m.blocks = dropFirst(m.blocks)
	}
	if len(m.blocks) == 0 {
		m.dropSieve()
	}
	if len(m.filters)+len(m.blocks) == 0 && len(m.hot.keys) > 0 && m.hot.newest < bound {
		m.discard(m.hot.to, m.hot.newest, int64(len(m.hot.keys)), 0)
		m.hot = hot{}
	}
	return m.ids != before
}

func (m *memory) discard(to, newest, ids, bytes int64) {
	m.from, m.lost = max(m.from, to), max(m.lost, newest+1)
	m.ids -= ids
	m.size -= bytes
}

// bound returns a creation time below which IDs are certainly outside the window at now. It
// underestimates the database clock on purpose. It starts from the last time seen in a commit or
// snapshot and adds the elapsed local time, less 1/64 in case the local clock runs fast. It
// subtracts slack in case the database clock is set back.
func (m *memory) bound(now time.Time, slack time.Duration) int64 {
	return m.dbClock(now) - m.window - int64(slack)
}

func (m *memory) dbClock(now time.Time) int64 {
	if m.at.IsZero() {
		return 0 // the database clock is unknown, so nothing may expire
	}
	elapsed := max(0, now.Sub(m.at))
	return m.clock + int64(elapsed-elapsed/64)
}

// saw records that the database clock was at least db at local time now.
func (m *memory) saw(db int64, now time.Time) {
	if m.at.IsZero() || db > m.dbClock(now) {
		m.clock, m.at = db, now
	}
}

// add appends one ID to the hot buffer and seals the buffer when needed.
func (m *memory) add(k uint64, offset, created int64) {
	if n := len(m.hot.keys); n > 0 {
		// Seal early in two cases. A slow partition needs blocks that cover little time, so that
		// they can expire. IDs scattered among minted messages need blocks that cover few offsets,
		// so that a hit does not make SQL read a wide span.
		old := created-m.hot.oldest > m.window/blocksPerWindow
		wide := offset-m.hot.starts[0] >= blockSpanMax && n >= blockIDsMin
		if old || wide {
			m.seal()
		}
	}
	m.hot.add(k, offset, created)
	if m.sieve != nil {
		m.sieve.add(k)
		m.sieve.left--
	}
	m.ids++
	if len(m.hot.keys) == blockIDsMax {
		m.seal()
	}
}

const (
	blocksPerWindow = 8       // a block covers at most this fraction (1/n) of the window's time
	blockSpanMax    = 1 << 16 // a block is sealed once it spans this many offsets...
	blockIDsMin     = 256     // ...and holds at least this many IDs
)

func (m *memory) seal() {
	b := m.hot.seal()
	m.blocks = append(m.blocks, b)
	m.size += b.bytes()
}

// bytes returns the size that is charged to the budget.
func (m *memory) bytes() int64 {
	return int64(unsafe.Sizeof(*m)) + m.size + m.hot.bytes()
}

// asOf returns the database time, in Unix microseconds, from which the invariant holds. At that
// time the window starts at lost. Zero means that it always holds.
func (m *memory) asOf() int64 {
	if m.lost == 0 {
		return 0
	}
	return (m.lost + m.window + 999) / 1000
}

// width returns the number of offsets that the memory covers.
func (m *memory) width() int64 { return m.verified - m.from }

// hit is a key with a span that may hold it.
type hit struct {
	key uint64
	Span
}

// holders maps keys to the spans that may contain them. It is sorted by key.
type holders struct {
	keys []uint64
	at   []int32 // at[i] is the index of a span that may contain keys[i]
}

// of returns the indexes of the spans that may contain key.
func (h holders) of(key uint64) []int32 {
	from, _ := slices.BinarySearch(h.keys, key)
	to := from
	for to < len(h.keys) && h.keys[to] == key {
		to++
	}
	return h.at[from:to]
}

// find returns the sorted, disjoint spans that may contain any of the keys, and the mapping from
// keys to spans. It may reorder and overwrite keys.
func (m *memory) find(keys []uint64) (spans []Span, held holders) {
	if len(keys) == 0 || m.ids == 0 {
		return nil, holders{}
	}
	var hits []hit
	for _, f := range m.filters {
		hits = f.find(keys, hits)
	}
	if m.sieve != nil {
		keys = m.sieve.pass(keys)
	}
	if len(keys) > 0 {
		hits = m.findSifted(keys, hits)
	}
	if len(hits) == 0 {
		return nil, holders{}
	}
	spans = make([]Span, len(hits))
	for i, h := range hits {
		spans[i] = h.Span
	}
	spans = mergeSpans(spans)
	slices.SortFunc(hits, func(a, b hit) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.From, b.From)) })
	held = holders{make([]uint64, 0, len(hits)), make([]int32, 0, len(hits))}
	for i, h := range hits {
		at, starts := slices.BinarySearchFunc(spans, h.From, func(s Span, from int64) int { return cmp.Compare(s.From, from) })
		if !starts {
			at--
		}
		if i > 0 && h.key == hits[i-1].key && held.at[len(held.at)-1] == int32(at) {
			continue
		}
		held.keys, held.at = append(held.keys, h.key), append(held.at, int32(at))
	}
	return spans, held
}

// findSifted searches the blocks and the hot buffer. It sorts keys in place.
func (m *memory) findSifted(keys []uint64, hits []hit) []hit {
	slices.Sort(keys)
	for _, b := range m.blocks {
		hits = b.findAll(keys, hits)
	}
	return m.hot.find(keys, hits)
}

// mergeSpans sorts spans and joins those that overlap. Spans that only touch stay apart, because SQL compares
// each ID with all others of its span.
func mergeSpans(s []Span) []Span {
	if len(s) < 2 {
		return s
	}
	slices.SortFunc(s, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	out := s[:1]
	for _, sp := range s[1:] {
		last := &out[len(out)-1]
		if sp.From <= last.To {
			last.To = max(last.To, sp.To)
			continue
		}
		out = append(out, sp)
	}
	return out
}

// dropFirst removes the first element and clears its slot, so that it can be garbage collected.
func dropFirst[T any](s []*T) []*T {
	s[0] = nil
	s = s[1:]
	if len(s) == 0 {
		return nil
	}
	return s
}
