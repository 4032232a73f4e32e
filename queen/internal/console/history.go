package console

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

const (
	sampleInterval = 5 * time.Second
	historyLength  = 15 * time.Minute
)

type sample struct {
	at       time.Time
	written  queentype.WriteTotals
	lag      int64
	lagKnown bool
}

// history holds the samples behind the charts. Measuring lag queries the database, so it
// is done only if the overview was shown within historyLength.
type history struct {
	mu       sync.Mutex
	samples  []sample  // guarded by mu; oldest first
	viewedAt time.Time // guarded by mu
}

func (h *history) run(ctx context.Context, engine *queen.Engine) {
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for {
		h.record(ctx, engine, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (h *history) record(ctx context.Context, engine *queen.Engine, now time.Time) {
	s := sample{at: now, written: engine.WriteTotals()}
	h.mu.Lock()
	viewed := now.Sub(h.viewedAt) < historyLength
	h.mu.Unlock()
	if viewed {
		ctx, cancel := context.WithTimeout(ctx, sampleInterval)
		defer cancel()
		if count, err := engine.Count(ctx); err == nil { // otherwise the chart has a gap
			s.lag, s.lagKnown = totalLag(count.Groups), true
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.samples = slices.DeleteFunc(append(h.samples, s), func(old sample) bool { return now.Sub(old.at) > historyLength })
}

func (h *history) view(now time.Time) []sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.viewedAt = now
	return slices.Clone(h.samples)
}

func totalLag(groups []queentype.GroupLag) (lag int64) {
	for _, g := range groups {
		lag += g.Pending
	}
	return lag
}
