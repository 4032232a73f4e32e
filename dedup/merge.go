package dedup

import (
	"context"
	"slices"
)

// Merging. Searching thousands of 4096-ID blocks would be slow, so a background goroutine combines
// them:
//
//	4 blocks of one level ──► a block of the next level: indexed, exact, 8 bytes per ID
//	the oldest blocks ──────► a filter: has false positives, 2 to 4 bytes per ID
//	all blocks ─────────────► a sieve: kept beside the blocks, 1 to 2 bytes per ID
//
// Filters are built only under memory pressure (more than half of the budget is used) or when a
// lookup would touch too many blocks. A filter or block expires as a whole, so each is limited to a
// fraction of the partition's IDs. That limits the memory held by expired IDs.
const (
	filterIDsMin = 16 * blockIDsMax
	// A filter covers up to 1/n of a partition's IDs. Without memory pressure filters are larger
	// and therefore fewer, because a lookup checks each of them.
	filtersPerAll   = 16
	filtersPerAllIf = 4 // used while at most half of the budget is in use
	// A merged block covers up to half of a partition's IDs, and at most mergedIDsMax. The budget
	// limits it too, so that converting it to a filter needs only a small part of the budget.
	mergedIDsMax    = 1 << 20
	mergedPerBudget = 512 // a block holds at most one ID per this many bytes of budget
	// plentyBlocks is the number of blocks above which filters are built even without memory
	// pressure. Searching a block takes about as long as searching a filter.
	plentyBlocks = 24
	mergesQueued = 1024
)

// plan describes one merge of consecutive blocks. A filter takes the oldest blocks, and a sieve
// takes all of them.
type plan struct {
	kind   planKind
	blocks []*block
	ids    int64
	planes int
}

type planKind uint8

const (
	toBlock planKind = iota
	toFilter
	toSieve
)

// merged is the result of a plan. Exactly one field is set.
type merged struct {
	filter *filter
	block  *block
	sieve  *sieve
}

// dense reports whether the cache is under memory pressure and should convert blocks to filters.
func (c *Cache) dense() bool { return c.bytes.Load() > c.cfg.BytesMax/2 }

// sifts reports whether there is enough free memory to give an entry its first sieve. Between this
// threshold and that of dense, sieves are neither added nor dropped, which avoids flapping.
func (c *Cache) sifts() bool { return c.bytes.Load() <= c.cfg.BytesMax/8*3 }

// target returns the number of IDs for the next filter: a power of two near m.ids/filters, between
// filterIDsMin and filterIDsMax.
func (m *memory) target(filters int64, filterIDsMax int) int64 {
	target := int64(filterIDsMin)
	for 2*target <= min(m.ids/filters, int64(filterIDsMax)) {
		target *= 2
	}
	return target
}

// plan returns the next merge for m, if one is due.
func (c *Cache) plan(m *memory) (plan, bool) {
	if c.dense() {
		return m.next(m.target(filtersPerAll, c.cfg.FilterIDsMax), true, filterIDsMin)
	}
	if m.sieve != nil || c.sifts() { // an existing sieve may be rebuilt above the sifts threshold
		if p, ok := m.nextSieve(sieveIDsMin); ok {
			return p, true
		}
	}
	return m.next(m.target(filtersPerAllIf, c.cfg.FilterIDsMax), false, max(filterIDsMin, min(m.ids/2, mergedIDsMax, c.cfg.BytesMax/mergedPerBudget)))
}

// next plans a filter of target IDs or a merged block of at most blockIDs. It prefers the filter if
// dense is set, and otherwise the block.
func (m *memory) next(target int64, dense bool, blockIDs int64) (plan, bool) {
	if dense {
		if p, ok := m.nextFilter(target); ok {
			return p, true
		}
	}
	if p, ok := m.nextBlock(blockIDs); ok {
		return p, true
	}
	if len(m.blocks) > plentyBlocks {
		return m.nextFilter(target)
	}
	return plan{}, false
}

// nextFilter plans a filter from the oldest blocks. It takes blocks until they hold at least target
// IDs or more than half of leavesMax leaves.
func (m *memory) nextFilter(target int64) (plan, bool) {
	ids, leaves := int64(0), 0
	for i, b := range m.blocks {
		ids, leaves = ids+int64(len(b.keys)), leaves+filterLeaves(b)
		if ids >= target || leaves > leavesMax/2 {
			return plan{blocks: slices.Clone(m.blocks[:i+1]), kind: toFilter, ids: ids, planes: int(m.planes)}, true
		}
	}
	return plan{}, false
}

// nextBlock plans a merge of the oldest run of mergedBlocks adjacent blocks of one level,
// preferring the lowest level. Merging newer blocks first would strand older ones without
// neighbours of their level.
func (m *memory) nextBlock(blockIDs int64) (p plan, ok bool) {
	for end := mergedBlocks; end <= len(m.blocks); end++ {
		run := m.blocks[end-mergedBlocks : end]
		if ok && run[0].level >= p.blocks[0].level {
			continue
		}
		ids, leaves, same := int64(0), 0, true
		for _, b := range run {
			ids, leaves, same = ids+int64(len(b.keys)), leaves+len(b.starts), same && b.level == run[0].level
		}
		if same && ids <= blockIDs && leaves <= leafMask+1 {
			p, ok = plan{blocks: slices.Clone(run), ids: ids}, true // cloned because expire clears slots of m.blocks
		}
	}
	return p, ok
}

// bytes estimates the peak memory of the merge, including its result.
func (p *plan) bytes() int64 {
	switch p.kind {
	case toFilter:
		return scratchBytes(p.ids) + filterBytes(p.ids, p.planes)
	case toSieve:
		return sieveBytes(p.ids)
	}
	return (8 + 4) * p.ids
}

// install replaces the plan's blocks with the merge result, or installs the new sieve. Some of the
// blocks may have expired during the merge. The result still contains their IDs, which can only
// cause false positives. If all have expired, a new block or filter is discarded.
func (m *memory) install(p plan, r merged) {
	first, last := p.blocks[0].starts[0], p.blocks[len(p.blocks)-1].to
	if p.kind == toSieve {
		m.sift(r.sieve, last)
		return
	}
	from := slices.IndexFunc(m.blocks, func(b *block) bool { return b.starts[0] >= first })
	if from < 0 || m.blocks[from].to > last {
		return
	}
	to := from
	for to < len(m.blocks) && m.blocks[to].to <= last {
		m.size -= m.blocks[to].bytes()
		m.ids -= int64(len(m.blocks[to].keys))
		to++
	}
	if p.kind == toFilter {
		m.dropSieve() // with filters, memory is short or lookups are dominated by the filters
		m.blocks = slices.Clone(m.blocks[to:])
		r.filter.thin(int(m.planes))
		m.filters = append(m.filters, r.filter)
		m.size += r.filter.bytes()
		m.ids += r.filter.ids
		return
	}
	m.blocks = slices.Concat(m.blocks[:from], []*block{r.block}, m.blocks[to:])
	m.size += r.block.bytes()
	m.ids += int64(len(r.block.keys))
}

// mergeDue reports whether m has anything to merge.
func (c *Cache) mergeDue(m *memory) bool {
	_, ok := c.plan(m)
	return ok
}

// wantMerge queues the entry for the merger if a merge is due. Under memory pressure it also drops
// the sieve, so the caller must charge the entry afterwards. The caller holds e.mu.
func (c *Cache) wantMerge(e *entry) {
	if c.dense() {
		e.mem.dropSieve()
	}
	if e.merging || !c.mergeDue(e.mem) {
		return
	}
	select {
	case c.merges <- e:
		e.merging = true
	default: // the queue is full; the next commit or sweep retries
	}
}

func (c *Cache) runMerger(ctx context.Context) {
	var b builder
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-c.merges:
			for {
				merged := c.mergeOne(ctx, &b, e)
				if !merged {
					break
				}
				c.relieve(e)
			}
			e.mu.Lock()
			e.merging = false
			e.mu.Unlock()
			b = builder{} // free the scratch space, which is charged only during a merge
		}
	}
}

// mergeOne performs one merge for an entry, without holding its lock during the build. It returns
// false if no merge is due, the merge failed, or the entry was dropped.
func (c *Cache) mergeOne(ctx context.Context, b *builder, e *entry) bool {
	e.mu.Lock()
	m := e.mem
	if e.dead || m == nil {
		e.mu.Unlock()
		return false
	}
	p, ok := c.plan(m)
	e.mu.Unlock()
	if !ok {
		return false
	}
	r, ok := c.make(ctx, b, p)
	if !ok {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead || e.mem != m {
		return false
	}
	m.install(p, r)
	c.charge(e)
	return true
}

// make executes a plan and charges its memory to the budget while it runs. It returns false if the
// memory is unavailable or the build fails. That is safe: the unmerged blocks are only larger or
// slower to search.
func (c *Cache) make(ctx context.Context, b *builder, p plan) (merged, bool) {
	n := p.bytes()
	c.bytes.Add(n)
	defer c.bytes.Add(-n)
	if c.bytes.Load() > c.cfg.BytesMax {
		fits := c.reclaim(c.cfg.BytesMax, c.cfg.GuardFor, c.cfg.Now())
		if !fits {
			return merged{}, false
		}
	}
	c.stats.merges.Add(1)
	switch p.kind {
	case toBlock:
		return merged{block: merge(p.blocks)}, true
	case toSieve:
		return merged{sieve: newSieve(p.blocks, p.ids)}, true
	}
	f, err := b.build(ctx, p.blocks, p.planes)
	if err != nil {
		if ctx.Err() == nil {
			c.cfg.Log.Error("dedup cache: failed to build a filter; keeping the uncompressed blocks", "ids", p.ids, "error", err)
		}
		return merged{}, false
	}
	return merged{filter: f}, true
}

// mergeAlone performs all due merges on a memory that is still loading. No other goroutine can see
// that memory, so no lock is needed.
func (c *Cache) mergeAlone(ctx context.Context, b *builder, m *memory) {
	for {
		p, ok := c.plan(m)
		if !ok {
			return
		}
		r, ok := c.make(ctx, b, p)
		if !ok {
			return
		}
		m.install(p, r)
	}
}

// thin frees memory and reports whether it did. It drops the sieve if there is one. Otherwise it
// drops one plane from every filter, provided that false positives then make SQL read at most vain
// IDs per ID looked up.
func (m *memory) thin(vain int64) bool {
	if m.sieve != nil {
		m.dropSieve()
		return true
	}
	if m.planes == 0 || len(m.filters) == 0 || m.ids>>(mainBits+2*(m.planes-1)) > vain {
		return false
	}
	m.planes--
	for _, f := range m.filters {
		m.size -= f.bytes()
		f.thin(int(m.planes))
		m.size += f.bytes()
	}
	return true
}

// thin applies memory.thin to an entry and updates the budget.
func (c *Cache) thin(e *entry, vain int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead || e.mem == nil {
		return false
	}
	thinned := e.mem.thin(vain)
	if !thinned {
		return false
	}
	c.charge(e)
	c.stats.thinnings.Add(1)
	return true
}
