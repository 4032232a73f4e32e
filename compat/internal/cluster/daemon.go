package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// daemon is a server process. Its methods accept nil, which stands for one that was never started.
type daemon struct {
	name, log string
	cmd       *exec.Cmd
	exited    chan struct{}
}

// start runs a server, and appends its output to NAME.log in the host's directory.
func (h *host) start(name string, env []string, argv ...string) (*daemon, error) {
	d := &daemon{name: name + " on " + h.Name, log: h.path(name + ".log"), exited: make(chan struct{})}
	log, err := os.OpenFile(d.log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	d.cmd = h.command(context.Background(), env, argv...) //nolint:forbidigo // the server outlives the call that starts it
	d.cmd.Stdout, d.cmd.Stderr = log, log
	stopWithParent(d.cmd.SysProcAttr)
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the parent-death signal follows the thread that started the process
		defer close(d.exited)
		err := d.cmd.Start()
		started <- err
		if err == nil {
			_ = d.cmd.Wait() // the result is in ProcessState
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", d.name, err)
	}
	return d, nil
}

func (d *daemon) running() bool {
	if d == nil {
		return false
	}
	select {
	case <-d.exited:
		return false
	default:
		return true
	}
}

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
	return fmt.Errorf("%s ended with %s:\n%s", d.name, d.cmd.ProcessState, log[max(0, len(log)-1500):])
}

func (d *daemon) signal(s syscall.Signal) {
	if d != nil {
		_ = d.cmd.Process.Signal(s) // it may have exited
	}
}

// kill also ends the server's children, unless they have left its process group.
func (d *daemon) kill() {
	if d.running() {
		_ = syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL) // it may just have exited
		<-d.exited
	}
}

// stop sends SIGTERM, and fails unless the server then exits with code 0.
func (d *daemon) stop() error {
	if d == nil {
		return nil
	}
	d.signal(syscall.SIGTERM)
	select {
	case <-d.exited:
	case <-time.After(time.Minute):
		d.kill()
	}
	if !d.cmd.ProcessState.Success() {
		return d.exitError()
	}
	return nil
}
