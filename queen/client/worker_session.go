package client

import (
	"context"
	"sync"
	"time"
)

// requestTimeoutMin is the least time that a worker allows for a pop, an ack or a transaction.
const requestTimeoutMin = 5 * time.Second

// session is one call of Worker.Run. One goroutine owns all its state, so there are no locks.
// Handlers and requests run in other goroutines, and hand their results back through events.
type session struct {
	*Worker
	log workerLog
	// requests is the parent of all requests, and outlives the context of Run.
	requests context.Context
	// handlers is the parent of the handlers' contexts, and ends after the shutdown timeout.
	handlers       context.Context
	cancelHandlers context.CancelCauseFunc

	events chan func()
	ended  chan struct{} // closed when the event loop has ended
	busy   int           // spawned goroutines whose event has not run yet
	exited sync.WaitGroup

	queues []*workQueue        // in order of priority
	leases map[*lease]struct{} // those with a job that is not settled
	lanes  lanes
	calls  calls
	pops   pops
	acks   acks

	isolation isolation

	stopping  bool
	overdueAt time.Time // when the shutdown timeout has passed
	err       error     // the first fatal error
	warned    time.Time
}

func newSession(ctx context.Context, w *Worker) *session {
	s := &session{
		Worker: w, requests: context.WithoutCancel(ctx),
		log:    workerLog{newLogQueue(ctx, w.cfg.Logger, logBacklogMax+w.cfg.Concurrency), w.cfg.describeQueues()},
		events: make(chan func(), w.cfg.Concurrency), ended: make(chan struct{}),
		leases: map[*lease]struct{}{}, calls: calls{awaited: map[*handlerCall]struct{}{}},
		pops: pops{activeAt: time.Now()},
	}
	for _, name := range w.cfg.Queues {
		s.queues = append(s.queues, &workQueue{name: name, log: workerLog{s.log.logQueue, name}, jobTime: prefetchTime, spread: 1})
	}
	s.handlers, s.cancelHandlers = context.WithCancelCause(s.requests)
	return s
}

// run is the event loop.
func (s *session) run(stop <-chan struct{}) error {
	defer s.log.close()
	defer close(s.ended)
	defer s.exited.Wait()
	defer s.cancelHandlers(nil)
	ticker := time.NewTicker(s.tick())
	defer ticker.Stop()
	var shutdownTimeout <-chan time.Time
	noticeStop := func() {
		select {
		case <-stop:
			stop = nil
			s.stop(nil)
		default:
		}
	}
	for {
		noticeStop()
		if s.stopping && shutdownTimeout == nil {
			shutdownTimeout = time.After(s.cfg.ShutdownTimeout)
		}
		s.startJobs()
		s.pop()
		s.sendAcks()
		if s.stopping && s.busy == 0 && len(s.leases) == 0 {
			return s.err
		}
		select {
		case event := <-s.events:
			noticeStop() // the event may start the next job of a lane
			event()
			for range len(s.events) { // so that the jobs that ended together share a request
				noticeStop()
				(<-s.events)()
			}
		case <-ticker.C:
			s.maintainLeases()
			s.watchCalls()
			s.returnStale()
		case s.overdueAt = <-shutdownTimeout:
			s.cancelHandlers(ErrShutdown)
		case <-stop:
		}
	}
}

// tick is the interval at which the event loop checks its leases, handlers and waiting jobs.
func (s *session) tick() time.Duration { return min(s.cfg.Lease/20, prefetchWaitMax/4) }

// spawn runs work in a new goroutine, and then done in the event loop, even if work calls
// runtime.Goexit. work must not touch the session's state.
func (s *session) spawn(work, done func()) {
	s.busy++
	s.exited.Go(func() {
		defer func() { s.events <- func() { s.busy--; done() } }()
		work()
	})
}

// stop begins the shutdown. err is nil unless the cause is a fatal error.
func (s *session) stop(err error) {
	if s.err == nil {
		s.err = err
	}
	if !s.stopping {
		s.stopping = true
		s.pops.interrupt()
		s.returnWaiting(func(*lane) bool { return true })
	}
}

// requestTimeout is short enough to reach another broker before a lease expires, unless the lease
// is very short.
func (s *session) requestTimeout() time.Duration {
	return min(s.brokers.timeout(), max(s.cfg.Lease/3, requestTimeoutMin))
}

// requestFailed stops the worker if err is fatal. Otherwise it logs err, at most once a second.
func (s *session) requestFailed(request string, err error) {
	if !s.brokers.Retriable(err) {
		s.stop(err)
	} else if time.Since(s.warned) >= time.Second {
		s.warned = time.Now()
		s.log.warn("request failed; retrying", "request", request, "error", err)
	}
}
