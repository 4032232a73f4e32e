package outbox

import (
	"context"
	"time"

	"queenmq/store/delay"
)

const (
	listenPause = 100 * time.Millisecond // before the listener checks again whether it is needed
	failedPause = 5 * time.Second        // after it has failed, since a pooler may not support it
)

// Listen wakes the poll when an application commits a push, until ctx ends. It takes a connection only at the broker
// that polls, and only if the outbox has ever been used.
func (svc *Service) Listen(ctx context.Context) {
	wanted := func() bool { return svc.used.Load() && svc.cfg.Active() }
	for ctx.Err() == nil {
		pause := listenPause
		err := svc.cfg.DB.ListenForPushes(ctx, wanted, svc.busy.Load, svc.notified)
		if err != nil && ctx.Err() == nil {
			svc.cfg.Log.Debug("pushes from SQL are found only by polling for now", "error", err)
			pause = failedPause
		}
		delay.Sleep(ctx, pause)
	}
}

func (svc *Service) notified() {
	svc.notifications.Add(1)
	if !svc.busy.Load() {
		svc.wakePoll()
	}
}

func (svc *Service) wakePoll() {
	select {
	case svc.wake <- struct{}{}:
	default:
	}
}
