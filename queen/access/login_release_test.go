//go:build release

package access

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"queenmq/store/storetest"
)

func TestWrongPasswordsDoNotLockOutTheRightOne(t *testing.T) {
	t.Parallel()
	s := openWithAdmin(t, storetest.Isolated(t), io.Discard, time.Hour)
	ctx, cancel := context.WithCancel(t.Context())
	var started, finished sync.WaitGroup
	for i := range 1000 {
		started.Add(1)
		finished.Go(func() {
			started.Done()
			if _, err := s.LoginPassword(ctx, clientHost, "admin", fmt.Sprint(i)); err == nil || ctx.Err() == nil {
				t.Errorf("a wrong password was not delayed: %v", err)
			}
		})
	}
	started.Wait()
	if _, err := s.LoginPassword(ctx, clientHost, "admin", "secret"); err != nil {
		t.Error(err)
	}
	cancel()
	finished.Wait()
}
