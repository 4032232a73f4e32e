package writer

import (
	"context"
	"errors"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// admitKeys refuses a valid batch if its topic requires a hash that sends one of its keys to another partition.
func (w *Writer) admitKeys(ctx context.Context, p *catalog.Partition, it *queentype.AppendItem) error {
	if err := w.checkKeys(ctx, p, it.Batch); !errors.Is(err, queentype.ErrInvalidRecord) {
		return err
	}
	// The refusal is final, and another broker may just have added partitions or stated another hash.
	if err := w.catalog.Reload(ctx, p.Queue); err != nil {
		return err
	}
	err := w.checkKeys(ctx, p, it.Batch)
	if now, last := time.Now().Unix(), w.keyRefusalLogged.Load(); err != nil && now > last && w.keyRefusalLogged.CompareAndSwap(last, now) {
		// librdkafka does not show its user the error's text.
		w.cfg.Log.Warn("refused records in the wrong partition for their key", "queue", p.Queue.Name(), "client_id", it.ClientID, "error", err)
	}
	return err
}

func (w *Writer) checkKeys(ctx context.Context, p *catalog.Partition, batch []byte) error {
	hash := catalog.RequiredHash(p.Queue.Desc.Load())
	if hash == nil {
		return nil
	}
	if record.IsCompressed(batch) {
		if err := w.decompression.acquire(ctx); err != nil {
			return err
		}
		defer w.decompression.release()
	}
	routing := p.Queue.Routing.Load()
	return record.Each(batch, w.cfg.DecompressedBytesMax, func(r record.Record) error {
		if !hash.Admits(routing, r.Key, p.Number) {
			return hash.RefuseBatch(p)
		}
		return nil
	})
}
