// Package task runs the engine's periodic work. A service describes its work as a [Task], and a
// [Runner] repeats it, logs and counts its failures, and lists the tasks that keep failing.
package task

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Task is work that repeats in rounds. It needs Name, Every and Round. Its functions run on one goroutine.
type Task struct {
	Name  string        // in logs, metrics and queen doctor
	Every time.Duration // the pause before each round
	// Round does the work. It continues past a queue or partition that fails, and then returns that error.
	Round func(context.Context) error

	Pause     func() time.Duration // replaces Every, for a task that adapts to its load
	FixedRate bool                 // rounds start at intervals of Every, whatever their duration and result
	Wake      <-chan struct{}      // ends a pause early
	// MidPass is for a task that takes several rounds to pass over all its work, and reports whether a pass is
	// unfinished. Such a task has recovered only after a whole pass without a failure.
	MidPass func() bool
	Quiet   bool   // Round logs its own errors
	Stopped func() // runs after the last round
}

// ErrSkipped is the result of a round that counts neither as a success nor as a failure.
var ErrSkipped = errors.New("the round was skipped")

// backoffFactorMax limits the pause after failures, as a multiple of Task.Every.
const backoffFactorMax = 4

// BackOff marks the error of a round that could do no work at all. Each such round in a row doubles the pause.
// Other errors do not, so that a failing queue slows no other. A task that clients wait for never backs off.
func BackOff(err error) error { return backOffError{err} }

type backOffError struct{ error }

func (e backOffError) Unwrap() error { return e.error }

func backsOff(err error) bool { return errors.As(err, new(backOffError)) }

// Runner runs tasks. It is safe for concurrent use.
type Runner struct {
	log         *slog.Logger
	failures    *prometheus.CounterVec
	lastSuccess *prometheus.GaugeVec
	wg          sync.WaitGroup

	mu     sync.Mutex
	states []*state // guarded by mu, as is the history in each
}

// NewRunner returns a Runner without tasks. registry may be nil.
func NewRunner(log *slog.Logger, registry prometheus.Registerer) *Runner {
	return &Runner{
		log: log,
		failures: promauto.With(registry).NewCounterVec(prometheus.CounterOpts{
			Name: "queen_task_failures_total", Help: "Rounds of a background task that failed, for one partition or for all.",
		}, []string{"task"}),
		lastSuccess: promauto.With(registry).NewGaugeVec(prometheus.GaugeOpts{
			Name: "queen_task_last_success_timestamp_seconds", Help: "When a background task last succeeded, or else when the broker started.",
		}, []string{"task"}),
	}
}

// Add gives each task a goroutine until ctx ends, so a task that hangs delays no other. A task runs no round
// before [Runner.Start] or [Runner.RunRound] asks for it.
func (r *Runner) Add(ctx context.Context, tasks ...Task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range tasks {
		s := &state{name: t.Name, every: t.Every, failures: r.failures.WithLabelValues(t.Name), lastSuccess: r.lastSuccess.WithLabelValues(t.Name)}
		s.started, s.requests, s.stopped = make(chan struct{}), make(chan chan<- error), ctx.Done()
		s.start = sync.OnceFunc(func() { close(s.started) })
		s.record(nil, false)
		r.states = append(r.states, s)
		r.wg.Go(func() { r.run(ctx, t, s) })
	}
}

// Names returns the names of all tasks.
func (r *Runner) Names() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.states {
		names = append(names, s.name)
	}
	return names
}

// Start lets the named tasks repeat from now on. It panics if a name is unknown.
func (r *Runner) Start(names ...string) {
	for _, name := range names {
		r.named(name).start()
	}
}

// RunRound runs one round of a task, after any that is in progress, and returns its result. It panics if the name is unknown.
func (r *Runner) RunRound(ctx context.Context, name string) error {
	s, result := r.named(name), make(chan error, 1)
	select {
	case s.requests <- result:
	case <-s.stopped:
		return queentype.ErrClosing
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Runner) named(name string) *state {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.states {
		if s.name == name {
			return s
		}
	}
	panic("there is no task " + name)
}

// Wait returns once all tasks have stopped.
func (r *Runner) Wait() { r.wg.Wait() }

func (r *Runner) run(ctx context.Context, t Task, s *state) {
	if t.Stopped != nil {
		defer t.Stopped()
	}
	logError := dbcall.ErrorLogger(r.log, t.Name)
	for started := false; !started; {
		select {
		case <-ctx.Done():
			return
		case result := <-s.requests:
			result <- r.round(ctx, &t, s, logError)
		case <-s.started:
			started = true
		}
	}
	var due <-chan time.Time
	if t.FixedRate {
		due = time.Tick(t.Every)
	}
	for backoffs := 0; ctx.Err() == nil; {
		if !t.FixedRate {
			due = time.After(t.pause(backoffs))
		}
		var result chan<- error
		select {
		case <-ctx.Done():
			return
		case <-due:
		case <-t.Wake:
		case result = <-s.requests:
		}
		err := r.round(ctx, &t, s, logError)
		if result != nil {
			result <- err
		}
		backoffs++
		if !backsOff(err) {
			backoffs = 0
		}
	}
}

// round runs one round, and records and logs its result.
func (r *Runner) round(ctx context.Context, t *Task, s *state, logError func(error)) error {
	err := t.Round(ctx)
	if ctx.Err() != nil || errors.Is(err, queentype.ErrClosing) || errors.Is(err, ErrSkipped) || dbcall.IsLocked(err) {
		return err
	}
	midPass := t.MidPass != nil && t.MidPass()
	r.mu.Lock()
	s.record(err, midPass)
	r.mu.Unlock()
	if err != nil && !t.Quiet {
		logError(err)
	}
	return err
}

// pause returns the pause after so many rounds in a row that asked to back off.
func (t *Task) pause(backoffs int) time.Duration {
	if backoffs == 0 && t.Pause != nil {
		return t.Pause()
	}
	return delay.Backoff{Min: t.Every, Max: backoffFactorMax * t.Every}.Delay(backoffs - 1)
}
