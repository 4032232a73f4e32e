package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// flushBundle retries the flushes until each has a result or has been isolated.
func (w *Writer) flushBundle(ctx context.Context, flushes []*flush) {
	w.addRefusedBatches(ctx, flushes)
	left := flushes[:0:0]
	for _, f := range flushes {
		w.prepare(ctx, f)
		if f.state == settled {
			w.finish(f)
		} else {
			left = append(left, f)
		}
	}
	defer w.bundleDone()
	retries := 0
	for {
		left = w.startIsolated(ctx, left)
		if len(left) == 0 {
			return
		}
		w.bundles.Add(1)
		slices.SortFunc(left, func(a, b *flush) int { return cmp.Compare(a.p.ID, b.p.ID) })
		left = w.attempt(ctx, left, &retries)
	}
}

// attempt makes one SQL call and returns the flushes to retry. It backs off after an
// error, and counts consecutive errors in retries.
func (w *Writer) attempt(ctx context.Context, flushes []*flush, retries *int) (again []*flush) {
	fenced, err := w.cfg.Health.Fence(ctx, func() time.Time { return sendBy(flushes, time.Now()) })
	flushes, changed := w.dropStale(ctx, flushes, time.Now())
	if changed || len(flushes) == 0 {
		return flushes
	}
	if err == nil {
		again, err = w.send(fenced, flushes)
	}
	if err == nil {
		*retries = 0
		return again
	}
	w.metrics.flushFailures.Inc()
	again = w.afterError(ctx, flushes, err)
	if len(again) > 0 {
		w.log.Debug("retrying append", "error", err, "segments", len(again))
		pause := w.cfg.Retrier.Backoff.Delay(*retries)
		delay.Sleep(ctx, pause+rand.N(pause))
		*retries++
	}
	return again
}

// send makes one SQL call, applies the results and returns the flushes to retry.
func (w *Writer) send(ctx context.Context, bundle []*flush) (again []*flush, err error) {
	ctx, cancel := w.cfg.Retrier.Attempt(ctx)
	defer cancel()
	start, bundles := time.Now(), w.bundles.Load()
	res, err := w.appendBundle(ctx, bundle)
	if err != nil {
		return nil, err
	}
	took, callBytes := time.Since(start), 0
	for _, f := range bundle {
		callBytes += len(f.call.Data)
	}
	bundle[0].cooldown = w.cooldown(bundle[0], took, w.bundles.Load() != bundles)
	w.metrics.flushSeconds.Observe(took.Seconds())
	w.metrics.probed(bundle, took)
	w.metrics.flushSegments.Observe(float64(len(bundle)))
	// Wake readers after the whole bundle is cached, so that a fetch of many partitions gets
	// them in one response.
	written := make([]int64, 0, 64) // partition ids; a constant capacity keeps them on the stack
	defer func() {
		for _, id := range written {
			w.waiters.Wake(id)
		}
	}()
	finished := make([]*flush, 0, len(bundle))
	defer func() { w.finish(finished...) }()
	for i, f := range bundle {
		w.checkOriginals(ctx, f, &res[i])
		if res[i].Status == store.SegmentStored {
			w.expectRefill(f, took, callBytes)
		}
		grown := w.settle(ctx, f, &res[i])
		if grown {
			written = append(written, f.p.ID)
		}
		switch f.state {
		case settled:
			finished = append(finished, f)
		case needsEncoding, needsReload:
			w.prepare(ctx, f)
			if f.state == settled {
				w.finish(f)
			}
		}
		if f.state != settled {
			again = append(again, f)
		}
	}
	return again, nil
}

// afterError returns the flushes of a failed call that should be retried, and fails the
// others.
func (w *Writer) afterError(ctx context.Context, bundle []*flush, err error) (again []*flush) {
	unknown := errors.Is(err, store.ErrOutcomeUnknown)
	retry := unknown || errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrStorageFull)
	if store.IsObjectClosed(err) {
		w.dropReferences(bundle)
		return bundle
	}
	for _, f := range bundle {
		f.unknown = f.unknown || unknown
		if retry && ctx.Err() == nil && !w.retrierOf(f).GivesUp(err, f.unknown, f.seg.entries[0].accepted, f.seg.deadline) {
			if len(bundle) == 1 && dbcall.IsLockTimeout(err) {
				f.lane = laneIsolated // it must not keep a flusher for as long as the lock is held
			}
			again = append(again, f)
			continue
		}
		if !retry && len(bundle) > 1 {
			f.lane = laneIsolated // one bad segment must not fail the rest of the bundle
			again = append(again, f)
			continue
		}
		if !retry {
			w.log.Error("append failed", "error", err, "queue", f.p.Queue.Name(), "partition", f.p.Name)
		}
		w.fail(f, w.clientError(f, err))
		w.finish(f)
	}
	return again
}

// clientError converts the final error of a flush for its callers. Once an attempt may
// have committed, the outcome stays unknown whatever later attempts report.
func (w *Writer) clientError(f *flush, err error) error {
	if f.unknown {
		return fmt.Errorf("%w: the database did not confirm in time; retry", queentype.ErrOutcomeUnknown)
	}
	if errors.Is(err, store.ErrCorrupted) {
		return &dbcall.Error{Op: "append", Kind: queentype.ErrUnavailable, Cause: err} // ErrCorruptBatch would blame the client's batch
	}
	return dbcall.Wrap("append", err)
}
