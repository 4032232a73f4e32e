package writer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// AcquireBarriers takes the write barrier of each partition: earlier flushes finish first,
// and later flushes wait for release. The dedup cache therefore sees this broker's writes
// in offset order, without gaps. Barriers are taken by ascending partition id to avoid
// deadlocks. parts must not repeat a partition. release is idempotent.
func (w *Writer) AcquireBarriers(ctx context.Context, parts []*catalog.Partition) (release func(), err error) {
	parts = slices.Clone(parts)
	slices.SortFunc(parts, func(a, b *catalog.Partition) int { return cmp.Compare(a.ID, b.ID) })
	var held []*flush
	for i := 0; i < len(parts) && err == nil; i++ {
		held, err = w.takeBarriers(ctx, held, parts[i:i+1])
	}
	return w.releaser(held, err)
}

// TryBarriers is AcquireBarriers for a caller that can do without them. It queues in all partitions
// at once, and so waits for one round of flushes instead of one per partition. It holds up each of
// them meanwhile, and may be in the way of AcquireBarriers, so wait must be short.
func (w *Writer) TryBarriers(ctx context.Context, parts []*catalog.Partition, wait time.Duration) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return w.releaser(w.takeBarriers(ctx, nil, parts))
}

// releaser returns the function that releases barriers. After an error it releases them at once.
func (w *Writer) releaser(held []*flush, err error) (func(), error) {
	if err != nil {
		w.finish(held...)
		return nil, err
	}
	return func() {
		w.finish(held...)
		held = nil
	}, nil
}

// takeBarriers appends the barriers that it is granted to held, also if it fails.
func (w *Writer) takeBarriers(ctx context.Context, held []*flush, parts []*catalog.Partition) ([]*flush, error) {
	barriers, err := w.requestBarriers(parts)
	if err != nil {
		return held, err
	}
	for i, p := range parts {
		granted := awaitBarrier(ctx, barriers[i])
		if granted {
			held = append(held, &flush{p: p})
			continue
		}
		if err == nil {
			err = fmt.Errorf("%w: earlier writes to partition %q are still in flight; retry", queentype.ErrTimedOut, p.Name)
		}
		go func() { <-barriers[i]; w.finish(&flush{p: p}) }() // a queued barrier is always granted
	}
	return held, err
}

// awaitBarrier waits for a barrier until ctx ends.
func awaitBarrier(ctx context.Context, barrier chan struct{}) (granted bool) {
	if barrier == nil {
		return true
	}
	select {
	case <-barrier:
		return true
	case <-ctx.Done():
		return false
	}
}

// AcquireBarrierUnlessStalled is AcquireBarriers for one partition. It also gives up once the
// partition has stored nothing for stallTimeout, so it waits for a busy partition but not for
// a blocked one.
func (w *Writer) AcquireBarrierUnlessStalled(ctx context.Context, p *catalog.Partition) (release func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for seen := int64(-1); ctx.Err() == nil && seen != p.Watermarks().Next; delay.Sleep(ctx, stallTimeout) {
			seen = p.Watermarks().Next
		}
	}()
	return w.AcquireBarriers(ctx, []*catalog.Partition{p})
}

const stallTimeout = 2 * time.Second

// requestBarriers queues a write barrier in each partition. It is granted when its channel closes,
// or immediately if that is nil, and is held until finish. Two callers queue in the same order in
// all partitions, so they cannot deadlock.
func (w *Writer) requestBarriers(parts []*catalog.Partition) ([]chan struct{}, error) {
	w.addOpen(int64(len(parts))) // before the check, as in enqueue; undone by finish
	if len(parts) > 0 && w.closing.Load() {
		w.addOpen(-int64(len(parts)))
		return nil, queentype.ErrClosing
	}
	var ready []*catalog.Partition
	w.barrierMu.Lock()
	barriers := make([]chan struct{}, len(parts))
	for i, p := range parts {
		state := stateOf(p)
		state.mu.Lock()
		if state.busy {
			barriers[i] = make(chan struct{})
			state.pending = append(state.pending, &openSegment{barrier: barriers[i]})
			ready = state.endGathering(ready, p)
		}
		state.setBusy(p, true)
		state.mu.Unlock()
	}
	w.barrierMu.Unlock()
	w.markReady(ready...)
	return barriers, nil
}
