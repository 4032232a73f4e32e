package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// handlerCall is one call of the handler.
type handlerCall struct {
	task       *task
	ctx        context.Context
	canceledAt time.Time // when the event loop noticed that ctx has ended
	warned     bool
	abandoned  bool
}

// calls holds a session's calls of the handler.
type calls struct {
	awaited map[*handlerCall]struct{}
	// abandoned counts the calls that still run although the worker no longer waits for them. They
	// count towards Concurrency, so they cannot pile up.
	abandoned int
}

// freeHandlers returns how many more lanes may run.
func (s *session) freeHandlers() int { return s.cfg.Concurrency - s.lanes.running - s.calls.abandoned }

// callHandler runs the handler in a new goroutine, and then done in the event loop unless the call
// was abandoned. It does not use spawn, because the goroutine may outlive the session.
func (s *session) callHandler(t *task, done func(outcome)) {
	ctx, cancel := s.jobContext(t)
	c, job := &handlerCall{task: t, ctx: ctx}, t.job
	s.calls.awaited[c] = struct{}{}
	o := outcome{status: statusFailed, reason: "the handler called runtime.Goexit"}
	ended := func() {
		cancel()
		if c.abandoned {
			s.calls.abandoned--
			t.log().warn("abandoned handler has returned; its result is discarded", "id", t.id, "partition", t.partition)
			return
		}
		delete(s.calls.awaited, c)
		done(o)
	}
	go func() {
		defer func() {
			select {
			case s.events <- ended:
			case <-s.ended:
			}
		}()
		o = s.handle(ctx, job)
	}()
}

func (s *session) jobContext(t *task) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(t.lane.lease.ctx)
	t.cancel = cancel
	if s.cfg.JobTimeout <= 0 {
		return ctx, func() { cancel(nil) }
	}
	ctx, stop := context.WithTimeout(ctx, s.cfg.JobTimeout)
	return ctx, func() { stop(); cancel(nil) }
}

// handle runs the handler. It is called outside the event loop.
func (s *session) handle(ctx context.Context, job *Job) (o outcome) {
	defer func() {
		if p := recover(); p != nil {
			o = outcomeOf(ctx, panicError(p))
		}
	}()
	return outcomeOf(ctx, s.handler.run(ctx, job))
}

// run calls h. A pushed message that could not be encoded counts as its error.
func (h Handler) run(ctx context.Context, job *Job) error {
	err := h(ctx, job)
	// After an abort, the handler's error says only that its transaction has failed.
	if job.completing && len(job.results) > 0 && (err == nil || job.abort != nil) {
		return errPushWithComplete
	}
	if job.completing && job.result.isSet() && !job.passed && (err == nil || job.abort != nil) {
		return errResultAfterComplete
	}
	return cmp.Or(err, job.invalid)
}

// panicError describes a panic that is being recovered. It fails the job, even during a shutdown.
func panicError(p any) error {
	return &outcomeError{outcome{status: statusFailed}, fmt.Errorf("panic: %v\n\n%s", p, debug.Stack())}
}

// watchCalls logs the handlers that outlast their contexts by half of CancelTimeout, and abandons
// them after all of it, or at the end of a shutdown.
func (s *session) watchCalls() {
	for c := range s.calls.awaited {
		switch overdue := time.Since(c.canceledAt); {
		case c.ctx.Err() == nil:
		case s.cfg.defaultCancelTimeout && !s.overdueAt.IsZero() && time.Since(s.overdueAt) >= shutdownGrace:
			s.abandonCall(c, shutdownGrace)
		case c.canceledAt.IsZero():
			c.canceledAt = time.Now()
		case !c.warned && overdue >= s.cfg.CancelTimeout/2:
			c.warned = true
			c.task.log().warn("handler is still running after its context ended", "id", c.task.id, "partition", c.task.partition, "cause", context.Cause(c.ctx))
		case overdue >= s.cfg.CancelTimeout:
			s.abandonCall(c, s.cfg.CancelTimeout)
		}
	}
}

// abandonCall ends a job without its handler. The handler keeps the Job, so nothing may read it.
func (s *session) abandonCall(c *handlerCall, after time.Duration) {
	t, cause := c.task, context.Cause(c.ctx)
	c.abandoned = true
	delete(s.calls.awaited, c)
	s.calls.abandoned++
	t.log().warn("handler abandoned", "id", t.id, "partition", t.partition, "cause", cause, "abandoned", s.calls.abandoned)
	o := outcome{status: statusFailed, reason: fmt.Sprintf("the handler did not return within %s after its context ended: %v", after, cause)}
	switch {
	case errors.Is(cause, ErrLeaseLost): // the job's outcome is up to its next worker
		o = interrupted
	case errors.Is(cause, ErrShutdown) && s.cfg.defaultCancelTimeout: // a deployment must not make the job a dead letter
		o = unstarted
	}
	s.logFailure(t, o)
	s.queueAck(t, o)
	s.endLane(t.lane)
	if s.calls.abandoned == s.cfg.Concurrency && !s.stopping {
		s.stop(fmt.Errorf("no handler is left, because %d of %[1]d did not return after their contexts ended, the last with job %q; "+
			"restart the process, and make the handler return when its context ends", s.cfg.Concurrency, t.id))
	}
}
