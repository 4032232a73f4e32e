// Package jobexec runs a program for each job of a worker. Pass [Program.Handle] to
// client.NewWorker. The payload goes to the program's stdin, the metadata to its environment, and
// its exit code decides the ack. No shell is involved.
package jobexec

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"queenmq/queen/client"
)

// Exit codes with a meaning of their own, from sysexits.h. Scripts depend on these values.
const (
	exitDeadLetter = 65 // EX_DATAERR
	exitSnooze     = 75 // EX_TEMPFAIL
)

// killDelay is the time between SIGTERM and SIGKILL. It also limits the wait for background
// processes that keep the output of a finished program open.
const killDelay = 5 * time.Second

// outputTimeout is the default of Config.OutputTimeout.
const outputTimeout = 30 * time.Second

// resultBytesMax is the most that one transaction can push.
const resultBytesMax = 16 << 20

var errOutputTooLarge = fmt.Errorf("the program wrote more than %d bytes to stdout; store a large result elsewhere and print its name", resultBytesMax)

// ErrCannotStart is wrapped by the errors of a program that could not be executed.
var ErrCannotStart = errors.New("cannot run")

// ErrOutputClosed is wrapped by the error of a write to a Stdout or Stderr whose reader has ended,
// or has not read for OutputTimeout.
var ErrOutputClosed = errors.New("stopped, because the output of the programs is no longer read")

// Config configures a Program.
type Config struct {
	Command []string // the program and its arguments
	Env     []string // without the job's variables
	Group   string
	Snooze  time.Duration
	// UncountedSnooze makes exit code 75 postpone the job instead of snoozing it.
	UncountedSnooze bool
	// RequireComplete says that the program completes each job in SQL.
	RequireComplete bool
	// StoreResult makes the program's stdout the result of its job.
	StoreResult bool
	// ResultQueue, if set, receives the program's stdout as a message.
	ResultQueue string
	// ResultPartition, if set, returns the partition of a job's result. With "", the broker chooses it.
	ResultPartition func(ctx context.Context, job *client.Job) string
	Stdout, Stderr  io.Writer
	// OutputTimeout is how long a write of up to 4 KiB to Stdout or Stderr may block. The jobs that
	// write to that output then fail, and Stop is called.
	OutputTimeout time.Duration
	Log           *slog.Logger // default slog.Default
	// Stop must stop the worker. It is called with ErrOutputClosed or ErrCannotStart. In the second
	// case the job is returned without a failure, so the worker would get it again.
	Stop func(error)
}

// takesStdout reports whether a program's stdout is kept with its job, instead of being passed on.
func (c *Config) takesStdout() bool { return c.StoreResult || c.ResultQueue != "" }

// Program runs one command for any number of jobs at once.
type Program struct {
	cfg            Config
	path           string
	stdout, stderr *output
	killDelay      time.Duration

	mu     sync.Mutex // guards the fields below
	groups map[int]bool
	killed bool
}

// New returns an error if the command is certain not to start.
func New(cfg Config) (*Program, error) {
	path, err := findExecutable(cfg.Command[0])
	if err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrCannotStart, cfg.Command[0], err)
	}
	cfg.Env = slices.DeleteFunc(slices.Clone(cfg.Env), func(v string) bool { return strings.HasPrefix(v, variablePrefix) })
	cfg.OutputTimeout, cfg.Log = cmp.Or(cfg.OutputTimeout, outputTimeout), cmp.Or(cfg.Log, slog.Default())
	return &Program{
		cfg: cfg, path: path, killDelay: killDelay, groups: map[int]bool{},
		stdout: newOutput("stdout", cfg.Stdout, cfg.OutputTimeout, cfg.Stop),
		stderr: newOutput("stderr", cfg.Stderr, cfg.OutputTimeout, cfg.Stop),
	}, nil
}

// Handle is a client.Handler. When ctx ends, the program's process group gets SIGTERM, and later
// SIGKILL. No process of the group outlives the call.
func (p *Program) Handle(ctx context.Context, job *client.Job) error {
	if p.cfg.RequireComplete {
		job.RequireComplete()
	}
	relay := newRelay(ctx, p.killDelay, p.cfg.Log.With("queue", job.Queue, "id", job.ID, "partition", job.Partition))
	defer relay.close()
	stdout, stderr := relay.to(p.stdout), relay.to(p.stderr)
	var result limitedBuffer
	var reason tail
	cmd := exec.CommandContext(relay.job, p.path)
	cmd.Args, cmd.Env = p.cfg.Command, append(jobVariables(job, &p.cfg), p.cfg.Env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(job.Payload), stdout, io.MultiWriter(&reason, stderr)
	if p.cfg.takesStdout() {
		cmd.Stdout = &result
	}
	err := p.run(cmd)
	stdout.flush()
	stderr.flush()
	switch {
	case cmd.Process == nil && ctx.Err() == nil:
		p.cfg.Stop(fmt.Errorf("%w %q: %w", ErrCannotStart, p.cfg.Command[0], err))
		return client.Postpone(0) // the worker is stopping, so the job keeps its count of expired leases
	case cmd.Process == nil && errors.Is(ctx.Err(), context.Canceled):
		return client.Postpone(0)
	case relay.err() != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return reason.explain(fmt.Errorf("timed out: %w", relay.err()))
	case relay.err() != nil: // whatever its exit code, part of its output is lost
		return reason.explain(relay.err())
	case err == nil, errors.Is(err, exec.ErrWaitDelay) && !p.cfg.takesStdout():
		return p.keepOutput(ctx, job, &result)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return reason.explain(errors.New("timed out"))
	case ctx.Err() != nil: // whatever its exit code, the program was interrupted
		return reason.explain(context.Cause(ctx))
	case errors.Is(err, exec.ErrWaitDelay):
		return reason.explain(errors.New("a background process kept the program's output open, so the result may be incomplete"))
	case cmd.ProcessState.ExitCode() == exitSnooze && p.cfg.UncountedSnooze:
		return client.Postpone(p.cfg.Snooze)
	case cmd.ProcessState.ExitCode() == exitSnooze:
		return client.Snooze(p.cfg.Snooze)
	case cmd.ProcessState.ExitCode() == exitDeadLetter:
		return client.DeadLetter(reason.explain(err))
	}
	return reason.explain(err)
}

// run runs cmd in a process group of its own, which a terminal's Ctrl-C does not reach. It returns
// exec.ErrWaitDelay if the program has succeeded, and a background process keeps its pipes open.
func (p *Program) run(cmd *exec.Cmd) error {
	stdout, err := newPipe(cmd.Stdout)
	if err != nil {
		return err
	}
	stderr, err := newPipe(cmd.Stderr)
	if err != nil {
		stdout.finish(time.Now())
		return err
	}
	finish := func(deadline time.Time) (complete bool) {
		complete = stdout.finish(deadline)
		return stderr.finish(deadline) && complete
	}
	cmd.Stdout, cmd.Stderr = stdout.write, stderr.write
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(cmd.SysProcAttr)
	var killAt time.Time // Wait waits for Cancel, so it needs no lock
	cmd.Cancel = func() error {
		killAt = time.Now().Add(p.killDelay)
		return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
	}
	cmd.WaitDelay = p.killDelay
	// Linux sends the parent-death signal when the thread ends that started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		finish(time.Now())
		return err
	}
	group := cmd.Process.Pid
	p.mu.Lock()
	p.groups[group] = true
	if p.killed {
		killGroup(group)
	}
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		killGroup(group)
		delete(p.groups, group)
	}()
	err = cmd.Wait()
	if killAt.IsZero() {
		killAt = time.Now().Add(p.killDelay)
	}
	if !finish(killAt) && err == nil {
		return exec.ErrWaitDelay
	}
	return err
}

// Stderr returns a writer to Config.Stderr that gives up after a few seconds. It is for the
// worker's last message, which must not keep the process from exiting.
func (p *Program) Stderr() io.Writer {
	return timeoutWriter{newOutput("stderr", p.cfg.Stderr, p.killDelay, func(error) {})}
}

// Kill sends SIGKILL to the processes of all jobs, now and from now on.
func (p *Program) Kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killed = true
	for group := range p.groups {
		killGroup(group)
	}
}

func killGroup(group int) {
	_ = syscall.Kill(-group, syscall.SIGKILL) // fails if the group has no process left
}

// keepOutput adds a program's output, if it has any, to the completion of its job. A pushed result
// keeps the job's partition and key, so that an ordered pipeline stays ordered.
func (p *Program) keepOutput(ctx context.Context, job *client.Job, result *limitedBuffer) error {
	if result.exceeded && p.cfg.ResultQueue != "" {
		return errOutputTooLarge
	}
	if p.cfg.StoreResult {
		storeResult(job, result)
	}
	if p.cfg.ResultQueue != "" && len(result.bytes) > 0 {
		m := client.Message{Queue: p.cfg.ResultQueue, Key: job.Key, TraceID: job.TraceID, Payload: result.bytes}
		if job.Partition != "Default" { // a Kafka topic has no such partition, and chooses one
			m.Partition = job.Partition
			if p.cfg.ResultPartition != nil {
				m.Partition = p.cfg.ResultPartition(ctx, job)
			}
		}
		job.Push(m)
	}
	return nil
}
