package writer

import (
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// sampleBatch offers the keys of a valid batch to the partitioner check.
func (w *Writer) sampleBatch(ctx context.Context, p *catalog.Partition, it *queentype.AppendItem) {
	client := catalog.KeyWriter{ClientID: it.ClientID, Software: it.ClientSoftware}
	if !w.cfg.Keys.Wants(p.Queue, client) {
		return
	}
	if record.IsCompressed(it.Batch) {
		if err := w.decompression.acquire(ctx); err != nil {
			return
		}
		defer w.decompression.release()
	}
	w.cfg.Keys.NoteBatch(p, client, it.Batch)
}

// sampleRoute does the same for a new message, before deduplication redirects it.
func (w *Writer) sampleRoute(v *queueView, r *Route, mode RouteMode) {
	if v.sampled || r.Err != nil || r.item.msg.Key == nil || r.Partition.ID == 0 || mode == RoutePreview {
		return
	}
	kind := catalog.RoutedPushes
	if r.item.msg.Partition != "" {
		kind = catalog.NamedPushes
	}
	v.sampled = !w.cfg.Keys.Note(r.Partition, kind, r.item.msg.Key)
}
