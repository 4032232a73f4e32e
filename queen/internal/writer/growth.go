package writer

import (
	"context"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// When a topic grows, an id or key hashes to another partition than before. For one dedup
// window, each id is therefore looked up in the partitions that the former counts give it.
//
// The lookup needs no lock. Growth waits for the appends in flight, and SQL refuses later ones that
// were routed by a former count, so an id that is absent stays absent. An id that is present is
// sent to that partition, where the append confirms the duplicate. If the id has expired in
// between, the append stores nothing and the message is routed again.

// routeToOriginals redirects the routes whose id is stored under a former partition count.
func (w *Writer) routeToOriginals(ctx context.Context, v *queueView) error {
	if len(v.hashed) == 0 {
		return nil
	}
	candidates := idCandidates{}
	for _, r := range v.hashed {
		for _, n := range v.routing.FormerCounts {
			p := v.queue.Partition(r.item.hashedPartition(v.routing, n))
			if list := candidates[p]; p != r.Partition && (len(list) == 0 || list[len(list)-1] != r) {
				candidates[p] = append(list, r)
			}
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	grown, err := w.findStored(ctx, v.queue, v.basis.window, candidates, func(r *Route, p *catalog.Partition) {
		r.Partition, r.item.basis = p, &duplicateOnly
	})
	if err == nil && !grown {
		v.routing.GrowthAge.Store(int64(v.basis.window))
	}
	return err
}

// idCandidates lists, by partition, the routes whose ids to look for.
type idCandidates map[*catalog.Partition][]*Route

// findStored calls found for each candidate that is stored within the window, and reports whether
// the queue grew within it.
func (w *Writer) findStored(ctx context.Context, q *catalog.Queue, window int, candidates idCandidates, found func(*Route, *catalog.Partition)) (grown bool, err error) {
	var searches []store.Segment
	var routes []*Route
	var partitions []*catalog.Partition // one per route
	for p, list := range candidates {
		searches, routes = append(searches, w.idSearch(p, window, list)), append(routes, list...)
		partitions = append(partitions, slices.Repeat([]*catalog.Partition{p}, len(list))...)
	}
	var got store.StoredIDs
	if err := w.catalog.Retry(ctx, func(ctx context.Context) (err error) {
		got, err = w.db.FindStoredIDs(ctx, q.ID, window, searches)
		return err
	}); err != nil {
		return false, dbcall.Wrap("look up ids", err)
	}
	for _, at := range got.Positions {
		found(routes[at-1], partitions[at-1])
	}
	return got.Grown, nil
}

// idSearch describes the search of one partition, narrowed by the dedup cache.
func (w *Writer) idSearch(p *catalog.Partition, window int, routes []*Route) store.Segment {
	m := p.Watermarks()
	s := store.Segment{Partition: p.ID, Epoch: m.Epoch, Verified: -1}
	hashes := make([]dedup.Hash, len(routes))
	for i, r := range routes {
		hashes[i], s.Hashes = r.item.hash, append(s.Hashes, r.item.hash)
		if r.item.uid {
			s.UIDs = append(s.UIDs, store.UID{Index: int32(i), Hi: r.item.hi, Lo: r.item.lo})
		}
	}
	if m.Known {
		a := w.dedupCache.Ask(dedup.Question{Partition: p.ID, Epoch: m.Epoch, WindowSeconds: int32(window), Hashes: hashes, Next: m.Next})
		s.Verified, s.AsOf = a.Verified, a.AsOf
		if len(a.Suspects) > 0 {
			s.Verified = min(s.Verified, a.Suspects[0].From-1)
		}
	}
	return s
}
