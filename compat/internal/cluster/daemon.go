package cluster

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"queenmq/compat/testkit/process"
)

// daemon is a server process. Its methods accept nil, which stands for one that was never started.
type daemon struct {
	name, log string
	*process.Process
}

// start runs a server, and appends its output to NAME.log in the host's directory.
func (h *host) start(name string, env []string, argv ...string) (*daemon, error) {
	d := &daemon{name: name + " on " + h.Name, log: h.path(name + ".log")}
	log, err := os.OpenFile(d.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := h.command(context.Background(), env, argv...) //nolint:forbidigo // the server outlives the call that starts it
	cmd.Stdout, cmd.Stderr = log, log
	d.Process, err = process.Start(cmd, syscall.SIGTERM) // on SIGTERM, Patroni stops PostgreSQL
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", d.name, err)
	}
	return d, nil
}

func (d *daemon) running() bool { return d != nil && d.Running() }

// await repeats a check until it passes, or the server exits.
func (d *daemon) await(ctx context.Context, check func(context.Context) error) error {
	return await(ctx, d.name, check, d)
}

// awaitTimeout is far above the time that a start or a failover takes on a busy machine.
const awaitTimeout = 3 * time.Minute

// await repeats a check until it passes, or one of the needed servers exits.
func await(ctx context.Context, what string, check func(context.Context) error, needed ...*daemon) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for {
		attempt, cancel := context.WithTimeout(ctx, 20*time.Second)
		err := check(attempt)
		cancel()
		if err == nil {
			return nil
		}
		for _, d := range needed {
			if !d.running() {
				return d.exitError()
			}
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w; the last attempt: %w", what, context.Cause(ctx), err)
		}
	}
}

func (d *daemon) exitError() error {
	log, _ := os.ReadFile(d.log) // only adds detail
	return fmt.Errorf("%s ended with %s:\n%s", d.name, d.Cmd.ProcessState, log[max(0, len(log)-1500):])
}

func (d *daemon) signal(s syscall.Signal) {
	if d != nil {
		_ = d.Cmd.Process.Signal(s) // it may have exited
	}
}

// kill also ends the server's children, unless they have left its process group.
func (d *daemon) kill() {
	if d.running() {
		_ = syscall.Kill(-d.Cmd.Process.Pid, syscall.SIGKILL) // it may just have exited
		<-d.Exited
	}
}

// stop sends SIGTERM, and fails unless the server then exits with code 0.
func (d *daemon) stop() error {
	if d == nil {
		return nil
	}
	exited := d.Terminate(time.Minute)
	if !exited {
		d.kill()
	}
	if !d.Cmd.ProcessState.Success() {
		return d.exitError()
	}
	return nil
}
