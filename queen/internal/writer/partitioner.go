package writer

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// idPartition hashes an id to a partition, so that a retry reaches the same partition.
func idPartition(h dedup.Hash, n int) int {
	return int(binary.BigEndian.Uint64(h[:8]) % uint64(n))
}

// hashedPartition chooses among n partitions by key as Kafka clients do, or else by id.
func (it *pushItem) hashedPartition(keys *catalog.KeyHash, n int) int32 {
	if it.msg.Key != nil {
		return int32(keys.Partition(it.msg.Key, n))
	}
	return int32(idPartition(it.hash, n))
}

// KeyPartitions returns the distinct partitions that a topic's present and former counts give a key.
func KeyPartitions(q *catalog.Queue, key []byte) (parts []*catalog.Partition) {
	r := q.Routing.Load()
	if r.Count == 0 {
		return nil
	}
	for _, n := range append([]int{r.Count}, r.FormerCounts...) {
		if p := q.Partition(int32(catalog.HashForPushes(q.Desc.Load()).Partition(key, n))); !slices.Contains(parts, p) {
			parts = append(parts, p)
		}
	}
	return parts
}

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
