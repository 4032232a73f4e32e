package writer

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"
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
func (it *pushItem) hashedPartition(r *catalog.Routing, n int) int32 {
	if it.msg.Key != nil {
		return int32(r.PartitionOfKey(it.msg.Key, n))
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
		if p := q.Partition(int32(r.PartitionOfKey(key, n))); !slices.Contains(parts, p) {
			parts = append(parts, p)
		}
	}
	return parts
}

// hashedKeys returns the keys that choose the partitions of the messages for the queue of msgs[0].
func hashedKeys(msgs []queentype.Message) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i := range msgs {
			if m := &msgs[i]; m.Key != nil && m.Partition == "" && m.Queue == msgs[0].Queue && !yield(m.Key) {
				return
			}
		}
	}
}

// admitNamedKey is admitKeys for a message that names its partition.
func (w *Writer) admitNamedKey(ctx context.Context, p *catalog.Partition, key []byte, mode RouteMode) error {
	fit := catalog.FitKeys(p)
	fit.Add(key)
	if mode == RoutePreview || fit.Known() {
		return fit.Refusal(p, catalog.KeyWriter{})
	}
	return w.cfg.Keys.AdmitKeys(ctx, p, catalog.KeyWriter{}, fit, func(add func([]byte) bool) error {
		add(key)
		return nil
	})
}

// admitKeys records what the keys of a valid batch show about its topic's hash, and refuses the batch if the topic
// enforces a hash that sends one of them to another partition.
func (w *Writer) admitKeys(ctx context.Context, from *origin, p *catalog.Partition, it *queentype.AppendItem, fit catalog.KeyFit) error {
	client := catalog.KeyWriter{Kafka: true, ClientID: it.ClientID, Software: it.ClientSoftware}
	err := w.retrier(from.sentOnce).WhileUnavailable(ctx, from.deadline, func() error {
		return w.cfg.Keys.AdmitKeys(ctx, p, client, fit, w.batchKeys(ctx, it.Batch))
	})
	if !errors.Is(err, queentype.ErrInvalidRecord) {
		return err
	}
	now := time.Now().Unix()
	last := w.keyRefusalLogged.Swap(now)
	if last != now { // librdkafka does not show its user the error's text
		w.cfg.Log.Warn("refused records in the wrong partition for their key", "queue", p.Queue.Name(), "client_id", it.ClientID, "error", err)
	}
	return err
}

var errEnoughKeys = errors.New("no further key is needed")

// batchKeys returns the scan of a valid batch's keys, other than null.
func (w *Writer) batchKeys(ctx context.Context, batch []byte) catalog.KeyScan {
	return func(add func([]byte) bool) error {
		if record.IsCompressed(batch) {
			if err := w.decompression.acquire(ctx); err != nil {
				return err
			}
			defer w.decompression.release()
		}
		err := record.Each(batch, w.cfg.DecompressedBytesMax, func(r record.Record) error {
			more := r.Key == nil || add(r.Key)
			if !more {
				return errEnoughKeys
			}
			return nil
		})
		if errors.Is(err, errEnoughKeys) {
			return nil
		}
		return err
	}
}
