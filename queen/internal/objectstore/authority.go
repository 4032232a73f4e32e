package objectstore

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

// renewalProbeBytes is the size of the probe after a refused renewal. It is no less than the lineage record.
const renewalProbeBytes = 4 << 10

// renewalRound shows other copies of the database that this one is running. It does not
// share a task with the garbage collector, whose rounds can be long.
func (s *Service) renewalRound(ctx context.Context) error {
	err := s.renew(ctx)
	if err == nil || ctx.Err() != nil || dbcall.AlreadyLogged(err) {
		return err
	}
	if s.Failure() == nil {
		s.metrics.failures.WithLabelValues("lineage").Inc()
	}
	if s.Problem() != nil {
		return task.ErrSkipped // the check or the probe reports it
	}
	return err
}

// renew makes the only writes of an idle broker, so a refusal suspends writes. Further refusals in
// a row do not, because a store may accept new objects and refuse to replace one.
func (s *Service) renew(ctx context.Context) error {
	call, cancel := context.WithTimeout(ctx, 2*s.cfg.ReadTimeout)
	defer cancel()
	err := s.db.RenewObjectAuthority(call, s.cfg.Store, s.cfg.DeleteDelay)
	refused := errors.Is(err, store.ErrAuthorityNotRecorded) && ctx.Err() == nil
	refusedBefore := s.renewalRefused.Swap(refused)
	if refused && !refusedBefore {
		s.suspendWrites(call, err, renewalProbeBytes)
	}
	return err
}

// checkAuthority is renew for the garbage collector, which must be able to empty a full store.
func (s *Service) checkAuthority(ctx context.Context) error {
	if err := s.renew(ctx); !errors.Is(err, store.ErrAuthorityNotRecorded) {
		return err
	}
	return nil
}

// observeDeletion updates the status, and logs a change of what holds deletion back.
func (s *Service) observeDeletion(ctx context.Context) error {
	now, err := s.db.ObjectDeletion(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	was, _ := s.deletion.Obstacle()
	s.deletion = now
	s.mu.Unlock()
	switch cause, fix := now.Obstacle(); cause {
	case was:
	case "":
		s.cfg.Log.Info("resuming the deletion of unused objects")
	default:
		s.cfg.Log.Warn("unused objects are kept", "cause", cause, "fix", fix)
	}
	return nil
}

func (s *Service) registerDeletionMetrics() {
	gauge := func(name, help string, value func(store.ObjectDeletion) int64) {
		promauto.With(s.cfg.Registry).NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value(s.Status().Deletion)) })
	}
	gauge("queen_objects_held", "Unused objects that are kept for a standby or another copy of the database.", func(d store.ObjectDeletion) int64 { return d.HeldObjects })
	gauge("queen_object_held_bytes", "Bytes of the held objects whose size is known.", func(d store.ObjectDeletion) int64 { return d.HeldBytes })
	gauge("queen_object_store_authority", "1 if this database may delete objects from before its last restart, failover or restore.", func(d store.ObjectDeletion) int64 {
		if d.Authority {
			return 1
		}
		return 0
	})
}
