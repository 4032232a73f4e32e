package jobexec

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// relay passes the stdout and stderr of one job's program on to the worker's outputs. If they do not
// take it, the relay cancels the job and discards the rest, so that the program is not left waiting.
type relay struct {
	// job is the context for the program. It also ends when output is lost.
	job       context.Context
	cancelJob context.CancelFunc
	// writes outlives job by the kill delay, so that a canceled program's last lines are passed on.
	writes context.Context
	close  func()

	log    *slog.Logger
	warned sync.Once

	mu   sync.Mutex // guards lost
	lost error
}

// newRelay returns a relay for the job with the given context. The caller must call close.
func newRelay(ctx context.Context, killDelay time.Duration, log *slog.Logger) *relay {
	r := &relay{log: log}
	r.job, r.cancelJob = context.WithCancel(ctx)
	writes, cancelWrites := context.WithCancel(context.WithoutCancel(ctx))
	stopWatching := context.AfterFunc(r.job, func() { time.AfterFunc(killDelay, cancelWrites) })
	r.writes, r.close = writes, func() {
		stopWatching()
		r.cancelJob()
		cancelWrites()
	}
	return r
}

// to returns a writer that passes lines on to out.
func (r *relay) to(out *output) *lineWriter {
	var failed bool
	return &lineWriter{pass: func(lines []byte) {
		if failed {
			return
		}
		// The log may be what is blocked, so the warning has its own goroutine.
		stopWarning := out.afterStall(out.timeout/2, func() {
			r.warned.Do(func() { r.log.Warn("job is waiting for the worker's output to be read", "output", out.name) })
		})
		defer stopWarning()
		err := out.write(r.writes, lines)
		failed = err != nil
		if failed {
			r.lose(err)
		}
	}}
}

func (r *relay) lose(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = err
	r.cancelJob()
}

// err returns why output was lost, or nil.
func (r *relay) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lost
}
