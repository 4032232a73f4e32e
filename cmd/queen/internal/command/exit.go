package command

import "sync"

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

// Run calls the hooks.
func (h *ExitHooks) Run() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, hook := range h.hooks {
		hook()
	}
}

// OnForcedExit registers a cleanup, which must not block.
func (env *Env) OnForcedExit(hook func()) {
	if h := env.ExitHooks; h != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.hooks = append(h.hooks, hook)
	}
}

// BecomeService declares that the command must stop in order. From then on, a closed pipe fails
// only the write, and SIGHUP and SIGQUIT cancel the context as SIGTERM does.
func (env *Env) BecomeService() {
	if env.OnService != nil {
		env.OnService()
	}
}
