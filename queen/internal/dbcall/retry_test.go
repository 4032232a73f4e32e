package dbcall

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/store"
	"queenmq/store/delay"
)

func TestRetriesEndInTimeToReportTheirCause(t *testing.T) {
	for name, c := range map[string]struct {
		timeout, want time.Duration
		stopping      bool
	}{
		"a short request":   {timeout: 11 * time.Second, want: 10 * time.Second},
		"a long request":    {timeout: time.Minute, want: time.Minute - reportMargin},
		"an endless one":    {timeout: 24 * time.Hour, want: retryTimeMax},
		"during a shutdown": {timeout: time.Minute, want: 10 * time.Second, stopping: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			const pause = 100 * time.Millisecond
			r := &Retrier{WriteTimeout: 10 * time.Second, FollowsRequests: true, Backoff: delay.Backoff{Min: pause, Max: pause}}
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			if c.stopping {
				r.Stop()
			}
			began := time.Now()
			err := r.WhileUnavailable(ctx, r.Deadline(ctx), func() error { return store.ErrUnavailable })
			if took := time.Since(began); took < c.want || took > c.want+pause || !errors.Is(err, store.ErrUnavailable) {
				t.Errorf("%s: %v after %v, want %v", name, err, took, c.want)
			}
		})
	}
}
