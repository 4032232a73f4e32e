package writer

import (
	"context"
	"fmt"
	"time"

	"queenmq/store"
)

// A flush is isolated in its own SQL call if its duplicate search is long, its partition
// row is locked, its bundle failed, or it must be uploaded again.
// Such calls can be slow, so flushers do not wait for
// them. There are half as many slots as flushers, which leaves connections for other work.

// startIsolated starts the isolated flushes and returns the others.
func (w *Writer) startIsolated(ctx context.Context, flushes []*flush) (others []*flush) {
	for _, f := range flushes {
		if f.lane != laneIsolated {
			others = append(others, f)
			continue
		}
		w.wg.Go(func() { w.flushIsolated(ctx, f) })
	}
	return others
}

// flushIsolated writes one flush. Each attempt waits for a slot again, so that blocked partitions cannot keep all slots.
func (w *Writer) flushIsolated(ctx context.Context, f *flush) {
	retries := 0
	for left := []*flush{f}; len(left) > 0; {
		acquired := w.acquireSlot(ctx, f.seg.deadline)
		if !acquired {
			w.failWithoutSlot(f)
			return
		}
		if f.state == needsUpload {
			w.uploadAgain(ctx, f)
		}
		left = w.attempt(ctx, left, &retries)
		<-w.isolated
	}
}

// acquireSlot takes a free slot, or waits for one until deadline.
func (w *Writer) acquireSlot(ctx context.Context, deadline time.Time) bool {
	select {
	case w.isolated <- struct{}{}:
		return true
	default:
	}
	select {
	case w.isolated <- struct{}{}:
		return true
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
	return false
}

// failWithoutSlot fails a flush that got no slot in time.
func (w *Writer) failWithoutSlot(f *flush) {
	w.fail(f, w.clientError(f, fmt.Errorf("%w: all isolated flush slots are busy", store.ErrUnavailable)))
	w.finish(f)
}

// cooldownMax limits the delay between two flushes of a partition.
const cooldownMax = 250 * time.Millisecond

// cooldown returns how long a partition pauses after a call. If other partitions are busy,
// a long duplicate search is followed by an equally long pause, so that one partition
// cannot monopolize a database CPU.
func (w *Writer) cooldown(f *flush, took time.Duration, busy bool) time.Duration {
	if f.search.kind != searchLong || !busy || w.closing.Load() {
		return 0
	}
	return min(took, cooldownMax)
}
