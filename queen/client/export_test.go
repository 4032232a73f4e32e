package client

import (
	"context"
	"time"
)

// RunAndExtend is Worker.Run, but it also extends its leases after each value from due, and once due is closed.
// A test can then use a lease that is too long to expire in a stall.
func RunAndExtend(ctx context.Context, w *Worker, due <-chan struct{}) error {
	defer w.brokers.Close()
	s := newSession(ctx, w)
	var next func()
	next = func() {
		more := false
		s.spawn(func() {
			select {
			case _, more = <-due:
			case <-ctx.Done():
			}
		}, func() {
			for l := range s.leases {
				l.extendAt = time.Time{}
			}
			if more {
				next()
			}
		})
	}
	next()
	return s.run(ctx.Done())
}
