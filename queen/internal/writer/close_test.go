package writer

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// Close is called after an entry was accepted but before it reaches its partition.
func TestCloseWaitsForAcceptedWrites(t *testing.T) {
	t.Parallel()
	w := &Writer{cfg: Config{SegmentBytesMax: 1}, wake: make(chan struct{}, 1), idle: make(chan struct{})}
	p := &catalog.Partition{}
	stateOf(p).mu.Lock()
	var entering sync.WaitGroup
	entering.Go(func() { w.enqueue(p, &entry{pending: queentype.NewPending()}) })
	for n := 0; w.open.Load() == 0; n++ {
		if n == 1_000_000 {
			t.Fatal("an accepted entry is not counted")
		}
		runtime.Gosched()
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := w.Close(ended); !errors.Is(err, context.Canceled) {
		t.Errorf("close: %v, want canceled", err)
	}
	stateOf(p).mu.Unlock()
	entering.Wait()
	select {
	case <-w.idle:
		t.Error("the writer is idle although an entry is not stored")
	default:
	}
	w.addOpen(-1) // as its flusher would
	<-w.idle
}
