package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// importing is an item that has passed validation.
type importing struct {
	queentype.ImportItem
	p       *catalog.Partition
	rows    []segment.ImportedRow
	ids     segment.ImportedIDs
	partial bool // the item was shortened to fit the request's budget
	out     *queentype.Imported
}

// Import stores the items in one call. It needs no write barrier and no batching, because a mirror
// is the only writer of its partitions and sends whole fetches. After an error, the same items may
// be sent again. Items that exceed the call's budget are stored only in part, and get ImportMoved.
func (w *Writer) Import(ctx context.Context, items []queentype.ImportItem) ([]queentype.Imported, error) {
	w.addOpen(1) // before the check, as in add
	defer w.addOpen(-1)
	if w.closing.Load() {
		return nil, queentype.ErrClosing
	}
	if err := w.admitImports(ctx, items); err != nil { // before Reserve, which takes from the allowance
		return nil, err
	}
	size := 0
	for i := range items {
		size += len(items[i].Batches)
	}
	release, err := w.Reserve(ctx, size)
	if err != nil {
		return nil, err
	}
	defer release()
	out := make([]queentype.Imported, len(items))
	valid, err := w.prepareImports(ctx, items, out)
	if err != nil || len(valid) == 0 {
		return out, err
	}
	err = w.sendImports(ctx, valid, w.uploadImports(ctx, valid))
	if store.IsObjectClosed(err) {
		w.cfg.Objects.Retire()
		err = w.sendImports(ctx, valid, nil)
	}
	return out, dbcall.Wrap("import", err)
}

// prepareImports returns the valid items by partition id, and reports the others in out.
func (w *Writer) prepareImports(ctx context.Context, items []queentype.ImportItem, out []queentype.Imported) ([]importing, error) {
	resolver := w.catalog.WriteResolver(len(items), func(i int) queentype.QueueRef { return items[i].Partition.Queue })
	var known []importing
	for i := range items {
		p, err := resolver.Partition(ctx, items[i].Partition)
		if errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownPartition) {
			out[i].Status = store.ImportUnknown
			continue
		}
		if err != nil {
			return nil, err
		}
		known = append(known, importing{ImportItem: items[i], p: p, out: &out[i]})
	}
	valid, err := w.layOutImports(ctx, known)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(valid, func(a, b importing) int { return cmp.Compare(a.p.ID, b.p.ID) })
	for i := 1; i < len(valid); i++ {
		if p := valid[i].p; p.ID == valid[i-1].p.ID {
			return nil, fmt.Errorf("%w: partition %d of %q occurs twice; send one item for it", queentype.ErrInvalidRequest, p.Number, p.Queue.Name())
		}
	}
	return valid, nil
}

// uploadImports writes the batches of direct topics to one object, and returns the references of
// each row that is in it.
func (w *Writer) uploadImports(ctx context.Context, items []importing) map[*segment.ImportedRow][]store.Reference {
	var rows []*segment.ImportedRow
	var batches [][]byte
	size := 0
	for _, it := range items {
		if !w.isDirect(it.p) || len(it.Batches) < min(uploadSegmentBytesMin, w.cfg.Objects.DirectBytesMin()) {
			continue
		}
		size += len(it.Batches)
		for i := range it.rows {
			rows, batches = append(rows, &it.rows[i]), append(batches, it.rows[i].Batches...)
		}
	}
	if rows == nil || size < w.cfg.Objects.DirectBytesMin() {
		return nil
	}
	refs := w.cfg.Objects.WriteDirect(ctx, batches, time.Now().Add(w.uploadTimeout()))
	byRow := map[*segment.ImportedRow][]store.Reference{}
	for i := 0; len(refs) > 0; i++ {
		byRow[rows[i]], refs = refs[:len(rows[i].Batches)], refs[len(rows[i].Batches):]
	}
	return byRow
}

// sendImports makes the SQL call and applies its results.
func (w *Writer) sendImports(ctx context.Context, items []importing, refs map[*segment.ImportedRow][]store.Reference) error {
	imports := make([]store.Import, len(items))
	for i, it := range items {
		imports[i] = store.Import{
			Partition: it.p.ID, Source: it.Source, From: it.From, End: it.End, LogStart: it.LogStart, SourceEpoch: it.SourceEpoch,
			DedupSource: it.ids.Source, Window: int32(it.ids.Window / time.Second), IDs: it.ids.Ranges,
		}
		for k := range it.rows {
			imports[i].Segments = append(imports[i].Segments, it.rows[k].Encode(refs[&it.rows[k]]))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Retrier.CallTimeout)
	defer cancel()
	results, epoch, err := w.db.Import(ctx, imports)
	reloaded := map[*catalog.Queue]bool{}
	for i, r := range results {
		it := items[i]
		it.out.ImportResult, it.out.Err = r, importError(r.Status, it.p)
		switch r.Status {
		case store.ImportStored:
			w.imported(it.p, epoch, &imports[i], r)
			if it.partial {
				it.out.Status = store.ImportMoved
			}
		case store.ImportReconfigured:
			it.out.Status = store.ImportMoved // the mirror continues where the partition ends
			if !reloaded[it.p.Queue] {
				reloaded[it.p.Queue], err = true, cmp.Or(err, w.catalog.Reload(ctx, it.p.Queue))
			}
		case store.ImportUnknown:
			replaced := w.resolveAgain(ctx, it.p.Queue)
			if replaced {
				err = fmt.Errorf("%w: %q was created again; retry", store.ErrUnavailable, it.p.Queue.Name())
			}
		}
	}
	return err
}

// resolveAgain evicts a cached queue, and reports whether another queue has its name now.
func (w *Writer) resolveAgain(ctx context.Context, q *catalog.Queue) (replaced bool) {
	w.catalog.Invalidate(q)
	now, err := w.catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: q.Name()})
	return err == nil && now.ID != q.ID
}

func importError(s store.ImportStatus, p *catalog.Partition) error {
	switch s {
	case store.ImportOtherSource:
		return fmt.Errorf("%w: %q is a copy of another cluster or topic id; delete it here to copy it again", queentype.ErrMirrorConflict, p.Queue.Name())
	case store.ImportOtherData:
		return fmt.Errorf("%w: a transaction has written to partition %d of %q; delete the topic here to copy it again", queentype.ErrMirrorConflict, p.Number, p.Queue.Name())
	case store.ImportOverlap:
		return fmt.Errorf("%w: the first batch overlaps one that partition %d of %q already has", queentype.ErrInvalidRequest, p.Number, p.Queue.Name())
	default:
		return nil
	}
}

// imported wakes the readers of a partition. The caches treat the rows like another broker's write.
func (w *Writer) imported(p *catalog.Partition, epoch int32, m *store.Import, r store.ImportResult) {
	p.Observe(epoch, r.LogStart, r.End, store.TxnMarks{})
	w.logCache.InvalidateBelow(p.ID, r.LogStart)
	w.onWrite(p)
	w.waiters.Wake(p.ID)
	for _, ids := range m.IDs {
		w.runs.stored(p.ID, &stateOf(p).unsorted, len(ids.Hashes))
	}
	for _, s := range m.Segments {
		w.metrics.stored.Add(float64(s.Records))
		w.metrics.storedBytes.WithLabelValues("served").Add(float64(s.Size))
		w.metrics.storedBytes.WithLabelValues("row").Add(float64(len(s.Data)))
	}
}
