package writer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

const (
	// importOffsetMax keeps sums of two offsets, as in SQL's binary searches, within 64 bits.
	importOffsetMax = 1 << 61
	// importRowsMax limits how long the SQL call holds its partitions, also after its client has left.
	importRowsMax = 5000
	// importIDsMax does the same for ids, each of which may need an entry in dedup_index.
	importIDsMax = 100_000
	// importLargestBatches limits the decompressed bytes of a call, in units of DecompressedBytesMax.
	importLargestBatches = 8
)

// importBudget is the work that one call of Import may still do. A real source can exceed it with a
// single fetch, so the batches beyond it are left for the next call instead of being refused.
type importBudget struct{ rows, ids, decompressed int }

// layOutImports returns the valid items with their rows, and reports the others. Each item gets an
// equal share of what is left of the budget. The small ones come first, and leave theirs to the others.
func (w *Writer) layOutImports(ctx context.Context, items []importing) (valid []importing, _ error) {
	slices.SortStableFunc(items, func(a, b importing) int { return cmp.Compare(len(a.Batches), len(b.Batches)) })
	left := importBudget{rows: importRowsMax, ids: importIDsMax, decompressed: importLargestBatches * w.cfg.DecompressedBytesMax}
	for i, it := range items {
		n := len(items) - i
		share := importBudget{rows: (left.rows + n - 1) / n, ids: (left.ids + n - 1) / n, decompressed: (left.decompressed + n - 1) / n}
		decompressed, err := w.layOutImport(ctx, &it, share)
		if ctx.Err() != nil {
			return nil, cmp.Or(err, context.Cause(ctx))
		}
		left.rows, left.decompressed = left.rows-len(it.rows)-len(it.ids.Ranges), left.decompressed-decompressed
		left.ids -= it.ids.Hashes
		it.out.Err = err
		if err == nil {
			valid = append(valid, it)
		}
	}
	return valid, nil
}

// layOutImport validates an item and divides its batches into rows. It shortens the item to the
// batches that begin within the budget.
func (w *Writer) layOutImport(ctx context.Context, it *importing, budget importBudget) (decompressed int, _ error) {
	if it.From < 0 || it.End < it.From || it.End > importOffsetMax || it.LogStart < 0 || it.LogStart > it.End {
		return 0, fmt.Errorf("%w: from is %d and logStart is %d; both must be between 0 and end, which is %d and may be up to 2^61",
			queentype.ErrInvalidRequest, it.From, it.LogStart, it.End)
	}
	o := &it.p.Queue.Desc.Load().Options
	im := segment.Importer{BytesMax: w.cfg.SegmentBytesMax, Now: time.Now(), Source: o.DedupSource}
	it.ids = segment.ImportedIDs{Source: o.DedupSource, Window: time.Duration(o.DedupWindowSeconds) * time.Second, Now: im.Now, From: max(it.From, it.LogStart)}
	next, epoch := it.From, int32(-1)
	for rest := it.Batches; len(rest) > 0; {
		if len(im.Rows)+len(it.ids.Ranges) >= budget.rows || it.ids.Hashes >= budget.ids || decompressed >= budget.decompressed {
			it.shorten(len(rest), next, epoch)
			break
		}
		b, after, err := w.importBatch(ctx, rest)
		if err != nil { // the fault may have been in its last byte
			return decompressed + w.cfg.DecompressedBytesMax, fmt.Errorf("the batch after offset %d: %w", next-1, err)
		}
		rest, decompressed = after, decompressed+b.Decompressed
		if b.Data == nil {
			continue
		}
		hidden := len(im.Rows) == 0 && it.LogStart >= it.From && b.Base >= 0
		if b.Base < next && !hidden || b.Base > it.End-int64(b.Info.Span) || b.Base+int64(b.Info.Span) <= next {
			return decompressed, fmt.Errorf("%w: a batch of %d offsets at %d is not between %d and %d", queentype.ErrInvalidRequest, b.Info.Span, b.Base, next, it.End)
		}
		ids, err := w.importIDs(ctx, &it.ids, b)
		if err != nil {
			return decompressed, fmt.Errorf("the batch at offset %d: %w", b.Base, err)
		}
		im.Add(b, ids)
		next, epoch = b.Base+int64(b.Info.Span), b.LeaderEpoch
	}
	if max(next, it.LogStart) < it.End {
		im.Close(it.End-1, it.EndTimestamp)
	}
	it.rows = im.Rows
	return decompressed, nil
}

// importBatch validates the first batch of src. It holds a decompression slot for only that batch,
// so that producers are not starved.
func (w *Writer) importBatch(ctx context.Context, src []byte) (batch record.Imported, rest []byte, err error) {
	if ctx.Err() != nil {
		return batch, nil, context.Cause(ctx)
	}
	if record.IsCompressed(src) {
		if err := w.decompression.acquire(ctx); err != nil {
			return batch, nil, err
		}
		defer w.decompression.release()
	}
	return record.Import(src, w.cfg.DecompressedBytesMax)
}

// importIDs reads the ids of a batch, if its queue has a dedup source.
func (w *Writer) importIDs(ctx context.Context, ids *segment.ImportedIDs, b record.Imported) (segment.IDSource, error) {
	if ids.Source != queentype.DedupSourceNone && record.IsCompressed(b.Data) {
		if err := w.decompression.acquire(ctx); err != nil {
			return 0, err
		}
		defer w.decompression.release()
	}
	return ids.Read(b, w.cfg.DecompressedBytesMax)
}

// shorten drops the last unread bytes of the batches. The others end at end, in a leader epoch. The
// item still reaches its log start, because the mirror could not continue below that.
func (it *importing) shorten(unread int, end int64, epoch int32) {
	it.Batches, it.partial = it.Batches[:len(it.Batches)-unread], true
	it.End, it.SourceEpoch = max(end, it.LogStart), max(-1, min(it.SourceEpoch, epoch))
}
