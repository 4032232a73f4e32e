package queen

import (
	"cmp"
	"context"
	"errors"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/health"
	"queenmq/store"
)

// Ready returns an error unless the database is reachable and accepts writes, and this broker has the
// cluster's object store. It waits for a new heartbeat. If ctx ends first, it goes by the earlier ones.
func (e *Services) Ready(ctx context.Context) error {
	e.Registry.Refresh(ctx)
	switch now := e.health.Now(); {
	case now.State == health.CutOff && !errors.Is(now.Failure, store.ErrNewerSchema):
		return health.ErrCutOff
	case now.State == health.Unavailable || now.Failure != nil:
		return dbcall.Wrap("this broker cannot commit its heartbeat", cmp.Or(now.Failure, health.ErrNoHeartbeat))
	}
	e.checkObjectStore(ctx)
	if e.health.Now().Cause == health.WrongStore {
		return dbcall.Wrap("this broker lacks the cluster's object store; check --object-store", store.ErrWrongStore)
	}
	return nil
}

// Term returns a context that ends when this broker is cut off from the cluster. While the broker is cut off, the
// context has ended already, and afterwards Term returns a new one. Its cause matches ErrUnavailable.
//
// A listener calls Term when it accepts a connection, and again before each request. It must not run the request
// if the first context has ended, because the client may have retried elsewhere and gone on.
func (e *Services) Term() context.Context {
	return e.health.Now().Term
}

// healthCheckEvery is the pause between the checks that are not part of a heartbeat.
const healthCheckEvery = 3 * time.Second

// checkHealth has a task apart from the heartbeats, which a stuck session can block.
func (e *Services) checkHealth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.retrier.CallTimeout)
	defer cancel()
	if e.objects != nil || !e.Registry.Alone() { // only another broker can add a store
		e.checkObjectStore(ctx)
	}
	return e.Registry.EndStuckSessions(ctx)
}

// checkObjectStore tells the health state whether this broker can use the cluster's object store.
func (e *Services) checkObjectStore(ctx context.Context) {
	var err error
	switch {
	case e.objects != nil:
		err = e.objects.Failure()
	case ctx.Err() != nil:
		return
	default:
		_, err = e.db.CheckObjectStore(ctx, nil)
		if err != nil && !errors.Is(err, store.ErrWrongStore) {
			return // the heartbeats judge the database
		}
	}
	cause := health.NoCause
	if errors.Is(err, store.ErrWrongStore) {
		cause = health.WrongStore
	} else if err != nil {
		cause = health.StoreFailing
	}
	e.health.Observe(func(f *health.Facts) { f.Store = cause })
}
