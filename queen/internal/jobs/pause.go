package jobs

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
)

const pausing = "pausing a group"

// PauseGroup pauses or resumes an HTTP group or a share group in a queue, and reports whether that changed
// it. A paused group gets no messages at any broker. Its leases continue.
func (svc *Control) PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error) {
	s, err := svc.open(ctx, group, queue)
	if err != nil {
		return false, err
	}
	if paused {
		if err := s.requireBrokerDelivery("stop them, or pause their partitions in the client"); err != nil {
			return false, err
		}
		if err := s.subscribe(ctx); err != nil {
			return false, err
		}
	} else if s.Kind == "" {
		return false, dbcall.Wrap("resume a group", svc.cfg.Retrier.AwaitStandby(ctx))
	}
	call := uuid.Must(uuid.NewV7())
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		changed, err = svc.cfg.DB.PauseGroup(ctx, call, s.GroupQueue, paused)
		return err
	})
	if !paused {
		svc.cfg.OnResume(s.Group) // also after an unknown outcome
	}
	return changed, s.writeError(pausing, err)
}
