package writer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
)

// AcquireBarriers takes the write barrier of each partition: earlier flushes finish first,
// and later flushes wait for release. The dedup cache therefore sees this broker's writes
// in offset order, without gaps. Barriers are taken by ascending partition id to avoid
// deadlocks. parts must not repeat a partition.
func (w *Writer) AcquireBarriers(ctx context.Context, parts []*catalog.Partition) (release func(), err error) {
	parts = slices.Clone(parts)
	slices.SortFunc(parts, func(a, b *catalog.Partition) int { return cmp.Compare(a.ID, b.ID) })
	held := 0
	release = func() {
		for _, p := range parts[:held] {
			w.finish(&flush{p: p})
		}
		held = 0
	}
	for _, p := range parts {
		barrier, err := w.requestBarrier(p)
		if err == nil && barrier != nil {
			select {
			case <-barrier:
			case <-ctx.Done():
				err = fmt.Errorf("%w: earlier writes to partition %q are still in flight; retry", model.ErrTimedOut, p.Name)
				go func() { <-barrier; w.finish(&flush{p: p}) }() // a queued barrier is always granted
			}
		}
		if err != nil {
			release()
			return nil, err
		}
		held++
	}
	return release, nil
}

// AcquireBarrierUnlessStalled is AcquireBarriers for one partition. It also gives up once the
// partition has stored nothing for stallTimeout, so it waits for a busy partition but not for
// a blocked one.
func (w *Writer) AcquireBarrierUnlessStalled(ctx context.Context, p *catalog.Partition) (release func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for seen := int64(-1); ctx.Err() == nil && seen != p.Watermarks().Next; dbcall.Sleep(ctx, stallTimeout) {
			seen = p.Watermarks().Next
		}
	}()
	return w.AcquireBarriers(ctx, []*catalog.Partition{p})
}

const stallTimeout = 2 * time.Second

// requestBarrier queues a write barrier. It is granted when the channel closes, or
// immediately if the channel is nil, and is held until finish.
func (w *Writer) requestBarrier(p *catalog.Partition) (barrier chan struct{}, err error) {
	w.addOpen(1) // before the check, as in enqueue; undone by finish
	if w.closing.Load() {
		w.addOpen(-1)
		return nil, model.ErrClosing
	}
	stateOf(p).mu.Lock()
	defer stateOf(p).mu.Unlock()
	if !stateOf(p).busy {
		stateOf(p).busy = true
		return nil, nil
	}
	barrier = make(chan struct{})
	stateOf(p).pending = append(stateOf(p).pending, &openSegment{barrier: barrier})
	return barrier, nil
}
