package command

import (
	"context"
	"sync"
)

// Exit codes. Scripts depend on these values.
const (
	ExitFailed   = 1 // the command failed
	ExitUsage    = 2 // the command line is invalid
	ExitNotFound = 3 // there was nothing to return, such as an empty queue or a missing key
	ExitRetry    = 4 // the broker is unreachable or temporarily unavailable
)

// ExitError is an error that sets the exit code. Any other error exits with ExitFailed.
type ExitError struct {
	Code int
	Err  error
}

// Exit wraps err so that the process exits with the given code.
func Exit(code int, err error) error { return &ExitError{Code: code, Err: err} }

// Error implements error.
func (e *ExitError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ExitError) Unwrap() error { return e.Err }

// ExitHooks holds the cleanups that must happen even if a second signal ends the process without
// waiting for its command. The zero value has none.
type ExitHooks struct {
	mu    sync.Mutex // guards hooks
	hooks []func()
}

type exitHooksKey struct{}

// Attach returns a context in which [OnForcedExit] adds to h.
func (h *ExitHooks) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, exitHooksKey{}, h)
}

// Run calls the hooks.
func (h *ExitHooks) Run() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, hook := range h.hooks {
		hook()
	}
}

// OnForcedExit registers a cleanup, which must not block, with the context's [ExitHooks], if any.
func OnForcedExit(ctx context.Context, hook func()) {
	if h, ok := ctx.Value(exitHooksKey{}).(*ExitHooks); ok {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.hooks = append(h.hooks, hook)
	}
}

type serviceKey struct{}

// OnService returns a context in which [BecomeService] calls hook.
func OnService(ctx context.Context, hook func()) context.Context {
	return context.WithValue(ctx, serviceKey{}, hook)
}

// BecomeService declares that the command must stop in order. From then on, a closed pipe fails
// only the write, and SIGHUP and SIGQUIT cancel the context as SIGTERM does.
func BecomeService(ctx context.Context) {
	if hook, ok := ctx.Value(serviceKey{}).(func()); ok {
		hook()
	}
}
