package writer

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// DuplicateUntil returns, for each route whose id is already stored, when it leaves the dedup
// window. It is a forecast: only an append decides. It leaves out the ids that a consumer, an
// abort or later messages may release earlier.
func (w *Writer) DuplicateUntil(ctx context.Context, routes []*Route) (map[*Route]time.Time, error) {
	byQueue := map[*catalog.Queue][]*Route{}
	for _, r := range routes {
		q := r.Partition.Queue
		if o := &q.Desc.Load().Options; q.ID != 0 && o.DedupWindowSeconds > 0 && !o.DedupUntilCompleted && o.DedupMaxIDs == 0 {
			byQueue[q] = append(byQueue[q], r)
		}
	}
	until := map[*Route]time.Time{}
	for q, routes := range byQueue {
		originals, err := w.findOriginals(ctx, q, routes)
		if err != nil {
			return nil, err
		}
		for r, number := range originals {
			var uid *store.UID
			if r.item.uid {
				uid = &store.UID{Hi: r.item.hi, Lo: r.item.lo}
			}
			rows, err := w.db.FindID(ctx, store.Span{Queue: q.ID, From: number, To: number + 1}, r.item.hash, uid)
			if err != nil {
				return nil, dbcall.Wrap("look up ids", err)
			}
			if len(rows) > 0 && rows[0].Until != nil && !rows[0].Open {
				until[r] = *rows[0].Until
			}
		}
	}
	return until, nil
}

// findOriginals returns the partition number of the original of each route whose id is stored in q.
func (w *Writer) findOriginals(ctx context.Context, q *catalog.Queue, routes []*Route) (map[*Route]int, error) {
	o := &q.Desc.Load().Options
	originals, candidates := map[*Route]int{}, idCandidates{}
	hashes := make([][16]byte, len(routes))
	for i, r := range routes {
		hashes[i] = r.item.hash
		if r.Partition.ID != 0 {
			candidates[r.Partition] = append(candidates[r.Partition], r)
		}
	}
	if len(candidates) > 0 {
		found := func(r *Route, p *catalog.Partition) { originals[r] = int(p.Number) }
		if _, err := w.findStored(ctx, q, o.DedupWindowSeconds, candidates, found); err != nil {
			return nil, err
		}
	}
	if !o.DedupQueueWide {
		return originals, nil
	}
	numbers, err := w.db.FindIndexedIDs(ctx, q.ID, hashes)
	for i, number := range numbers {
		originals[routes[i]] = number
	}
	return originals, dbcall.Wrap("look up ids", err)
}
