// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package blocks

import (
	"context"
	"time"
)

// RunOnce updates the schedule, and then runs each task in the blocks where it is due, without pauses.
func (svc *Service) RunOnce(ctx context.Context, tasks ...Task) (err error) {
	for more := true; more && err == nil; {
		more, err = svc.schedule(ctx)
	}
	for _, t := range tasks {
		for more := true; more && err == nil; {
			more, err = svc.round(ctx, t, func(context.Context, time.Duration) {})
		}
	}
	return err
}
