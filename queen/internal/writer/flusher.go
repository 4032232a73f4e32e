package writer

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/health"
)

// runFlusher flushes bundles from the ready list until ctx ends.
func (w *Writer) runFlusher(ctx context.Context) {
	linger := time.NewTimer(0)
	defer linger.Stop()
	var until time.Time // how long a small bundle lingers, or zero
	for {
		flushes, wait := w.take(!until.IsZero() && !time.Now().Before(until))
		switch {
		case len(flushes) > 0:
			until = time.Time{}
			w.flushBundle(ctx, flushes)
			continue
		case !wait:
			until = time.Time{}
			linger.Stop()
		case until.IsZero(): // later arrivals do not extend the wait
			wait := w.lingerTime()
			until = time.Now().Add(wait)
			linger.Reset(wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		case <-linger.C:
		}
	}
}

// While lingerInFlight bundles are in flight, a bundle below lingerBytes waits for one of
// them to finish: one call for many partitions costs PostgreSQL far less than a call for
// each. The wait ends after lingerMax, because the other bundles may be blocked.
const (
	lingerInFlight = 2
	lingerBytes    = 64 << 10
	lingerMax      = 5 * time.Millisecond
	slowLingerMax  = 2 * time.Second
)

// lingerTime is longer while commits are slow, because small bundles would then occupy all connections.
func (w *Writer) lingerTime() time.Duration {
	if commit := w.cfg.Health.Now().CommitTime; commit >= health.SlowCommit {
		return min(commit/2, slowLingerMax)
	}
	return lingerMax
}

// shouldLinger reports whether the ready segments should wait for more. The caller holds
// mu.
func (w *Writer) shouldLinger() bool {
	if w.inFlight < lingerInFlight || len(w.ready) >= w.cfg.BundlePartitionsMax {
		return false
	}
	bytes := 0
	for _, p := range w.ready {
		state := stateOf(p)
		state.mu.Lock()
		s := state.pending[0]
		bytes += s.callBytes()
		state.mu.Unlock()
		if s.barrier != nil || bytes >= lingerBytes {
			return false
		}
	}
	return true
}

// bundleDone ends a bundle. Its isolated flushes may still run; small bundles must not
// linger for them.
func (w *Writer) bundleDone() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
}

// take removes one bundle from the ready list: the oldest segment of each partition.
// Unless late is set, it may ask the caller to linger instead.
//
// Bundles are kept small because each occupies one connection and one PostgreSQL backend.
// Several small bundles run in parallel, whereas a large one leaves the others idle.
func (w *Writer) take(late bool) (flushes []*flush, wait bool) {
	bytes := 0
	w.mu.Lock()
	if len(w.ready) > 0 && !late && w.shouldLinger() {
		w.mu.Unlock()
		return nil, true
	}
	n := 0
	for n < len(w.ready) && len(flushes) < w.cfg.BundlePartitionsMax {
		p := w.ready[n]
		state := stateOf(p)
		state.mu.Lock()
		s := state.pending[0]
		if len(flushes) > 0 && bytes+s.callBytes() > w.cfg.BundleBytesMax {
			state.mu.Unlock()
			break
		}
		state.pending[0] = nil
		state.pending = state.pending[1:]
		w.compressAhead(p, state)
		state.mu.Unlock()
		n++
		if s.barrier != nil {
			close(s.barrier) // the partition stays busy until the barrier is released
			continue
		}
		bytes += s.callBytes()
		flushes = append(flushes, &flush{p: p, seg: s, began: time.Now()})
	}
	w.ready = slices.Delete(w.ready, 0, n)
	more := len(w.ready) > 0
	if len(flushes) > 0 {
		w.inFlight++
	}
	w.mu.Unlock()
	if more {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
	return flushes, false
}
