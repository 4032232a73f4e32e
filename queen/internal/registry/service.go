package registry

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
	"queenmq/store/delay"
)

// The limits on concurrent calls leave connections to the queues.
const (
	readsMax        = 2
	standbyWaitsMax = 2

	retryPause = 200 * time.Millisecond
)

// Service is the registry at one broker. It is safe for concurrent use.
type Service struct {
	db     *store.DB
	access *access.Service
	log    *slog.Logger

	reads, writes, standbyWaits slots
	smallParses, largeParses    slots
	subjects                    [256]slots // by hash; see change

	parsed parseCache
}

// New returns the registry in db. With a nil access service, everything is allowed.
func New(db *store.DB, acls *access.Service, log *slog.Logger) *Service {
	s := &Service{
		db: db, access: acls, log: log,
		reads: make(slots, readsMax), writes: make(slots, 1), standbyWaits: make(slots, standbyWaitsMax),
		smallParses: make(slots, smallParsesMax), largeParses: make(slots, 1),
	}
	for i := range s.subjects {
		s.subjects[i] = make(slots, 1)
	}
	return s
}

// slots is a semaphore.
type slots chan struct{}

// run calls f once a slot is free.
func (s slots) run(ctx context.Context, f func() error) error {
	select {
	case s <- struct{}{}:
		defer func() { <-s }()
		return f()
	case <-ctx.Done():
		return ErrBusy
	}
}

// read calls a method of the store that changes nothing.
func read[T any](ctx context.Context, s *Service, query func() (T, error)) (result T, err error) {
	err = s.call(ctx, s.reads, func() (err error) {
		result, err = query()
		return err
	})
	return result, err
}

// call retries an idempotent store call until ctx ends. Serializers give up after few attempts, and
// would otherwise fail in a restart of the database that their Kafka client waits out.
func (s *Service) call(ctx context.Context, limit slots, f func() error) error {
	return limit.run(ctx, func() error {
		var unknown error
		for {
			err := f()
			if err == nil {
				return nil
			}
			if errors.Is(err, store.ErrOutcomeUnknown) {
				unknown = err
			}
			if dbcall.SharedError(err) != nil {
				delay.Sleep(ctx, retryPause)
				if ctx.Err() == nil {
					continue
				}
			}
			if ctx.Err() == nil && !dbcall.AlreadyLogged(err) {
				s.log.Error("schema registry call failed", "error", err)
			}
			return dbcall.Wrap("cannot read or store schemas; retry", cmp.Or(unknown, err))
		}
	})
}

// AwaitStandby precedes a response from which a producer takes a stored id. A commit can be visible before the standby has it.
func (s *Service) AwaitStandby(ctx context.Context) error {
	return s.call(ctx, s.standbyWaits, func() error { return s.db.AwaitStandby(ctx) })
}
