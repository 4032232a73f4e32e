package writer

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/health"
)

// A small bundle lingers only when enough bundles are in flight and waiting can help.
func TestSmallBundlesLinger(t *testing.T) {
	t.Parallel()
	segment := func(bytes int) *catalog.Partition {
		return busyPartition(&openSegment{bytes: bytes})
	}
	many := make([]*catalog.Partition, 16)
	for i := range many {
		many[i] = segment(1)
	}
	for name, c := range map[string]struct {
		inFlight int
		late     bool
		ready    []*catalog.Partition
		wait     bool
		taken    int
	}{
		"nothing to take":     {inFlight: lingerInFlight},
		"an idle writer":      {ready: []*catalog.Partition{segment(1)}, taken: 1},
		"few in flight":       {inFlight: lingerInFlight - 1, ready: []*catalog.Partition{segment(1)}, taken: 1},
		"enough in flight":    {inFlight: lingerInFlight, ready: []*catalog.Partition{segment(1), segment(1)}, wait: true},
		"it has waited":       {inFlight: lingerInFlight, late: true, ready: []*catalog.Partition{segment(1), segment(1)}, taken: 2},
		"large":               {inFlight: lingerInFlight, ready: []*catalog.Partition{segment(1), segment(lingerBytes)}, taken: 2},
		"a full bundle":       {inFlight: lingerInFlight, ready: many, taken: 16},
		"a barrier is queued": {inFlight: lingerInFlight, ready: []*catalog.Partition{segment(1), busyPartition(&openSegment{barrier: make(chan struct{})})}, taken: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := &Writer{
				cfg: Config{BundlePartitionsMax: 16, BundleBytesMax: 1 << 20}, wake: make(chan struct{}, 1),
				inFlight: c.inFlight, ready: c.ready,
			}
			n := len(c.ready)
			flushes, wait := w.take(c.late)
			if wait != c.wait || len(flushes) != c.taken {
				t.Fatalf("waits: %v, want %v; took %d, want %d", wait, c.wait, len(flushes), c.taken)
			}
			if wait && len(w.ready) != n || !wait && len(w.ready) != 0 {
				t.Errorf("%d of %d are left", len(w.ready), n)
			}
			want := c.inFlight
			if c.taken > 0 {
				want++
			}
			if w.inFlight != want {
				t.Errorf("%d bundles are in flight, want %d", w.inFlight, want)
			}
		})
	}
}

// Later arrivals do not make a small bundle wait longer than lingerMax.
func TestSmallBundlesWaitOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &Writer{
			cfg: Config{BundlePartitionsMax: 16, BundleBytesMax: 1 << 20, Health: health.NewWatch(slog.New(slog.DiscardHandler), nil)}, wake: make(chan struct{}, 1),
			inFlight: lingerInFlight, ready: []*catalog.Partition{busyPartition(&openSegment{bytes: 1})},
		}
		w.open.Store(1)
		ctx, end := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			w.runFlusher(ctx)
		}()
		for began := time.Now(); w.open.Load() > 0; {
			if waited := time.Since(began); waited > lingerMax {
				t.Errorf("it has already waited %v", waited)
				break
			}
			w.wake <- struct{}{}
			<-time.After(lingerMax / 5)
			synctest.Wait()
		}
		end()
		<-ended
	})
}
