package objects

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestHungCallsReturnAndUseFewThreads(t *testing.T) {
	t.Parallel()
	path, began := t.TempDir(), time.Now()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var started atomic.Int64
	var wg sync.WaitGroup
	for range 200 {
		wg.Go(func() {
			err := interruptibly(ctx, path, func() error {
				if started.Add(1) == callsPerPath {
					cancel()
				}
				<-t.Context().Done()
				return nil
			})
			if !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := started.Load(); n > callsPerPath+int64(time.Since(began)/probeEvery) {
		t.Errorf("%d calls are stuck", n)
	}
	// The path recovers although those calls never return.
	if err := interruptibly(t.Context(), path, func() error { return nil }); err != nil {
		t.Error(err)
	}
}
