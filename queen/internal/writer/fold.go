package writer

import (
	"slices"
	"sync"

	"queenmq/dedup"
	"queenmq/queen/queentype"
)

// cut removes and returns the entries that must wait for the next flush, starting with the
// first that shares an id with an earlier entry. A dropped record needs the offset of a
// stored original, so that entry must commit first. Repeats within one batch are marked
// here, and repeats among native messages are left to foldRepeats.
func (f *flush) cut(window int) (rest []*entry) {
	withIDs := func(e *entry) bool { return e.ids != nil }
	for _, e := range f.seg.entries {
		e.repeated = nil
	}
	if window == 0 || !slices.ContainsFunc(f.seg.entries, withIDs) {
		return nil
	}
	records := map[dedup.Hash]bool{} // seen in batches
	natives := map[dedup.Hash]bool{}
	for i, e := range f.seg.entries {
		if e.batch != nil && e.done() {
			continue
		}
		if e.ids != nil {
			for _, h := range e.ids.Hashes {
				if !h.IsMinted() && (records[h] || natives[h]) {
					return f.split(i)
				}
			}
			for delta, h := range e.ids.Hashes {
				switch {
				case h.IsMinted():
				case records[h]:
					if e.repeated == nil {
						e.repeated = make([]bool, e.info.Span)
					}
					e.repeated[delta] = true
				default:
					records[h] = true
				}
			}
			continue
		}
		for _, it := range e.items {
			if !it.settled && records[it.hash] {
				return f.split(i)
			}
		}
		for _, it := range e.items {
			if !it.settled && !it.hash.IsMinted() {
				natives[it.hash] = true
			}
		}
	}
	return nil
}

func (f *flush) split(i int) (rest []*entry) {
	rest = f.seg.entries[i:]
	f.seg.entries = f.seg.entries[:i:i]
	return rest
}

// segmentFirsts pools hash tables, because allocating one costs as much as filling it.
var segmentFirsts = sync.Pool{New: func() any { return new(dedup.SegmentFirsts) }}

const pooledFirstsMax = 4096

// foldRepeats points each native message that repeats an id at the segment's first message
// with that id, its leader. Only leaders are written.
func foldRepeats(entries []*entry) {
	n, pushes, distinct := 0, 0, true
	for _, e := range entries {
		if len(e.items) > 0 {
			n, pushes, distinct = n+len(e.items), pushes+1, distinct && e.distinct
		}
		for _, it := range e.items {
			it.leader = nil
		}
	}
	if distinct && pushes <= 1 {
		return // planPush already removed the repeats
	}
	firsts := segmentFirsts.Get().(*dedup.SegmentFirsts)
	if n <= pooledFirstsMax {
		defer segmentFirsts.Put(firsts)
		defer firsts.Reset()
	}
	all := make([]*pushItem, 0, n)
	for _, e := range entries {
		for _, it := range e.items {
			if it.settled {
				continue
			}
			l, follows := firsts.Lead(it.hash, len(all))
			if follows {
				it.leader = all[l]
			}
			all = append(all, it)
		}
	}
}

// unfold undoes foldRepeats, because the dedup window may have changed.
func (f *flush) unfold() {
	for _, e := range f.seg.entries {
		for _, it := range e.items {
			it.leader = nil
		}
	}
}

// settleFollowers copies each leader's result to its followers, with Queued changed to
// Duplicate.
func (w *Writer) settleFollowers(f *flush) {
	for _, e := range f.seg.entries {
		for _, it := range e.items {
			if it.settled || it.leader == nil || !it.leader.settled {
				continue
			}
			l := it.leader.out
			status := l.Status
			if status == queentype.Queued {
				status = queentype.Duplicate
			}
			if status == queentype.Duplicate {
				w.metrics.duplicates(layerFlush, 1)
			}
			it.out.Partition = l.Partition
			it.settle(status, l.MessageID, l.Offset, l.Err)
		}
	}
}
