package writer

import (
	"context"
	"errors"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// admitMessages asks the storage limit once for each queue, before a queue or partition is created. It returns the refusals.
func (w *Writer) admitMessages(ctx context.Context, msgs []queentype.Message, mode RouteMode) map[string]error {
	if mode == RoutePreview || !w.cfg.Storage.Limited() {
		return nil
	}
	bytes, run := map[string]int{}, 0
	for i := range msgs {
		run += record.NativeSize(&msgs[i])
		if i+1 == len(msgs) || msgs[i+1].Queue != msgs[i].Queue {
			bytes[msgs[i].Queue] += run
			run = 0
		}
	}
	refused := map[string]error{}
	for queue, n := range bytes {
		if mode == RouteStored {
			w.cfg.Storage.Count(n)
		} else if err := w.cfg.Storage.Admit(ctx, queue, n, nil); err != nil {
			refused[queue] = err
		}
	}
	return refused
}

// admitImports fails if the storage limit refuses the records of any item.
func (w *Writer) admitImports(ctx context.Context, items []queentype.ImportItem) error {
	if !w.cfg.Storage.Limited() {
		return nil
	}
	for i := range items {
		q, err := w.catalog.QueueUnchecked(ctx, items[i].Partition.Queue)
		if err == nil && len(items[i].Batches) > 0 {
			err = w.cfg.Storage.Admit(ctx, q.Name(), len(items[i].Batches), nil)
		}
		if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) && !errors.Is(err, queentype.ErrUnknownQueueID) { // prepareImports reports those
			return err
		}
	}
	return nil
}
