package writer

import (
	"context"
	"slices"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/store"
)

// uncachedOffsetsMax is the size below which searching a partition's ids is cheap.
const uncachedOffsetsMax = 256

// askDedupCache narrows the offsets that SQL must search for the flush's ids. SQL still
// decides whether an id is stored.
func (w *Writer) askDedupCache(f *flush, m catalog.Watermarks, window int) dedup.Answer {
	if f.p.ID == 0 { // not created yet
		return dedup.Answer{Verified: -1}
	}
	a := dedup.Answer{Verified: -1}
	// The cache would take a small partition that starts at a high offset for a large one, and load it.
	if f.p.FirstOffset == 0 || m.Next-f.p.FirstOffset >= uncachedOffsetsMax {
		a = w.dedupCache.Ask(dedup.Question{
			Partition: f.p.ID, Epoch: m.Epoch, WindowSeconds: int32(window), Hashes: f.hashes, Next: m.Next,
		})
	}
	a.Verified = max(a.Verified, f.p.FirstOffset-1)
	unverified := m.Next - 1 - a.Verified
	f.search = search{kind: searchShort, mode: a.Mode, offsets: unverified}
	for _, s := range a.Suspects {
		f.search.offsets += s.To - s.From + 1
	}
	// A long search holds its row locks for long, so it must not share a call with other
	// partitions.
	if unverified > w.cfg.ProbeAloneOffsets {
		f.search.kind, f.lane = searchLong, laneIsolated
	}
	return a
}

// suspected counts the native messages that would be withheld.
func (f *flush) suspected(a dedup.Answer) (n int) {
	if len(a.Suspects) == 0 {
		return 0
	}
	for _, it := range f.natives {
		if it != nil && !it.uid && a.Suspected(it.hash) {
			n++
		}
	}
	return n
}

// setSuspects tells SQL which ids to search for in which offset ranges.
func (f *flush) setSuspects(a dedup.Answer) {
	if len(a.Suspects) == 0 {
		return
	}
	f.call.Suspects = make([]store.Suspect, len(a.Suspects))
	for i, s := range a.Suspects {
		f.call.Suspects[i].From, f.call.Suspects[i].To = s.From, s.To
	}
	for i, h := range slices.Concat(f.call.Hashes, f.call.Withheld) {
		for _, at := range a.Holding(h) {
			f.call.Suspects[at].IDs = append(f.call.Suspects[at].IDs, int32(i))
		}
	}
}

// updateDedupCache adds the ids of a committed segment to the dedup cache.
func (w *Writer) updateDedupCache(f *flush, r *store.SegmentResult) {
	c := dedup.Commit{
		Partition: f.p.ID, Epoch: r.Epoch, WindowSeconds: f.call.Window, Base: r.Base, End: r.End, CreatedAt: r.CreatedAt,
	}
	c.Hashes = f.hashes
	if len(f.hashes) > 0 && slices.ContainsFunc(r.Verdicts, isLeftOut) {
		c.Hashes = nil
		at := 0
		for i, p := range f.call.Parts {
			if !isLeftOut(r.Verdicts[i]) {
				c.Hashes = append(c.Hashes, f.hashes[at:at+int(p.Span)]...)
			}
			at += int(p.Span)
		}
	}
	checked := 0 // stays 0 without a dedup window, because the flush has no hashes
	for i := range c.Hashes {
		if !c.Hashes[i].IsMinted() {
			checked++
		}
	}
	w.metrics.verdicts[LayerStore][0].Add(float64(checked))
	w.dedupCache.Committed(c)
}

func isLeftOut(v store.PartVerdict) bool { return v != store.PartStored }

// WindowSource loads a partition's dedup window from PostgreSQL for the dedup cache.
type WindowSource struct{ DB *store.DB }

// Window implements dedup.Source.
func (s WindowSource) Window(ctx context.Context, partition int64, seconds int32, after int64,
	row func(base, end int64, createdAt time.Time, hashes []dedup.Hash) error,
) (verified int64, epoch int32, dbNow time.Time, err error) {
	var hashes []dedup.Hash
	w, err := s.DB.ReadWindow(ctx, partition, seconds, after, func(r store.WindowRow) error {
		hashes = hashes[:0]
		for _, h := range r.Hashes {
			hashes = append(hashes, h)
		}
		return row(r.Base, r.End, r.CreatedAt, hashes)
	})
	return w.End, w.Epoch, w.At, err
}
