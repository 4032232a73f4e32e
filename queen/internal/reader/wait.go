package reader

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/queentype"
)

const loadPollEvery = 100 * time.Millisecond

// awaitWithoutSlot pauses a read that polls, because other reads hold all waiter slots. Refusing it
// would let one client stop all consumers. It reports whether to read again.
func (rd *Reader) awaitWithoutSlot(ctx context.Context, loading bool) (bool, error) {
	if loading && rd.Stopping() {
		return false, queentype.ErrClosing
	}
	_, err := rd.Await(ctx, nil, loadPollEvery)
	return loading || !rd.Stopping(), err
}

// awaitLoading waits for a write, or until it is time to check a slow object again.
func (rd *Reader) awaitLoading(ctx context.Context, w *Waiter) error {
	if rd.Stopping() {
		return queentype.ErrClosing
	}
	_, err := rd.Await(ctx, w.C, loadPollEvery)
	return err
}

// registerWaiter registers a waiter on the items' partitions.
func (rd *Reader) registerWaiter(items []readState) (*Waiter, error) {
	ids := make([]int64, len(items))
	for i := range items {
		ids[i] = items[i].p.ID
	}
	return rd.waiters.Register(ids)
}

// awaitWatching is Await for a fetch. It renews the watch, which a long wait would
// outlast.
func (rd *Reader) awaitWatching(ctx context.Context, items []readState, w *Waiter, deadline time.Time) (bool, error) {
	for {
		woken, err := rd.Await(ctx, w.C, min(time.Until(deadline), rd.cfg.WatchFor/2))
		if woken || err != nil || time.Until(deadline) <= 0 {
			return woken, err
		}
		if rd.Stopping() {
			return false, nil
		}
		rd.watch(items)
	}
}

// Stopping reports whether the broker is shutting down.
func (rd *Reader) Stopping() bool {
	select {
	case <-rd.stopping:
		return true
	default:
		return false
	}
}

// Await blocks until a wake-up and returns true. It returns false after d or at shutdown,
// and an error if ctx is done.
func (rd *Reader) Await(ctx context.Context, wake <-chan struct{}, d time.Duration) (bool, error) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-wake:
		return true, nil
	case <-t.C:
		return false, nil
	case <-rd.stopping:
		return false, nil
	case <-ctx.Done():
		return false, fmt.Errorf("wait: %w", context.Cause(ctx))
	}
}
