package writer

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// DuplicateUntil returns, for each route whose id is already stored, when it leaves the dedup
// window. It is a forecast: only an append decides.
func (w *Writer) DuplicateUntil(ctx context.Context, routes []*Route) (map[*Route]time.Time, error) {
	byQueue := map[*catalog.Queue]idCandidates{}
	for _, r := range routes {
		p := r.Partition
		if p.ID == 0 || p.Queue.Desc.Load().Options.DedupWindowSeconds == 0 {
			continue
		}
		if byQueue[p.Queue] == nil {
			byQueue[p.Queue] = idCandidates{}
		}
		byQueue[p.Queue][p] = append(byQueue[p.Queue][p], r)
	}
	until := map[*Route]time.Time{}
	for q, candidates := range byQueue {
		found := func(r *Route, _ *catalog.Partition) { until[r] = time.Time{} }
		if _, err := w.findStored(ctx, q, q.Desc.Load().Options.DedupWindowSeconds, candidates, found); err != nil {
			return nil, err
		}
	}
	for r := range until {
		var uid *store.UID
		if r.item.uid {
			uid = &store.UID{Hi: r.item.hi, Lo: r.item.lo}
		}
		n := int(r.Partition.Number)
		rows, err := w.db.FindID(ctx, store.Span{Queue: r.Partition.Queue.ID, From: n, To: n + 1}, r.item.hash, uid)
		if err != nil {
			return nil, dbcall.Wrap("look up ids", err)
		}
		if len(rows) > 0 && rows[0].Until != nil {
			until[r] = *rows[0].Until
		}
	}
	return until, nil
}
