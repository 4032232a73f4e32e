package writer

import (
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// redirect resolves the name of a deleted queue again and enqueues the batch there. Native
// messages go back to Push.
func (w *Writer) redirect(en *entry) {
	if en.batch == nil {
		w.failEntry(en, errStaleRoute)
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, w.cfg.Retrier.WriteTimeout)
	defer cancel()
	p, err := w.catalog.Partition(ctx, queentype.PartitionRef{Queue: queentype.QueueRef{Name: en.ref.Name}, Number: en.number})
	if err != nil {
		w.failEntry(en, err)
		return
	}
	w.enqueue(p, en)
}

// evict drops a deleted partition from the caches and wakes its readers.
func (w *Writer) evict(p *catalog.Partition) {
	w.catalog.Invalidate(p.Queue)
	w.logCache.Invalidate(p.ID)
	w.dedupCache.Forget(p.ID)
	w.waiters.Wake(p.ID)
}

// partitionDeleted redirects each entry that addressed its queue by name, at most once,
// and fails the others.
func (w *Writer) partitionDeleted(f *flush) {
	w.evict(f.p)
	w.onWrite(f.p)
	f.unfold()
	for _, e := range f.seg.entries {
		if e.retried || (e.batch != nil && e.ref.Name == "") {
			w.failEntry(e, catalog.UnknownQueueError(e.ref))
			continue
		}
		e.retried = true
		e.dropped = nil // these were duplicates in the deleted queue only
		w.redirect(e)
	}
}
