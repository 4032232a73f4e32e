// Package process runs a broker or another server as a child process. It is for Queen's own tests only.
package process

import (
	"bytes"
	"cmp"
	"io"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"queenmq/compat/testkit/logs"
)

// Process is a child process. Cmd.ProcessState is set once Exited is closed.
type Process struct {
	Cmd    *exec.Cmd
	Exited <-chan struct{} // closed once the process has exited and its output is read
}

// Start starts cmd. On Linux it receives the signal orphaned if this process exits first, as a test
// that times out does without running its cleanups.
func Start(cmd *exec.Cmd, orphaned syscall.Signal) (*Process, error) {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	signalOnParentDeath(cmd.SysProcAttr, orphaned)
	started, exited := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // the signal is sent when the starting thread exits
		defer runtime.UnlockOSThread()
		defer close(exited)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the result is in ProcessState
		}
	}()
	return &Process{cmd, exited}, <-started
}

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Terminate sends SIGTERM and waits for the process to exit. It returns false after the timeout.
func (p *Process) Terminate(timeout time.Duration) (exited bool) {
	_ = p.Cmd.Process.Signal(syscall.SIGTERM) // it may have exited
	select {
	case <-p.Exited:
		return true
	case <-time.After(timeout):
		return false
	}
}

// Wait waits for the process and returns its exit code, or -1 if a signal ended it.
func (p *Process) Wait() int {
	<-p.Exited
	return p.Cmd.ProcessState.ExitCode()
}

// Broker is a process of `queen serve`.
type Broker struct {
	*Process
	Stdout, Stderr *logs.Buffer
	// Started is closed once stdout has a whole line, or the process has exited.
	Started <-chan struct{}
}

// BrokerCommand returns `queen serve` on free loopback ports. args may override these.
func BrokerCommand(binary, dataDir string, args ...string) *exec.Cmd {
	return exec.Command(binary, append([]string{"serve", "--kafka-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0", "--data-dir", dataDir}, args...)...) //nolint:noctx // its owner stops it
}

// StartBroker is like Start, and collects the output. cmd.Stderr, if set, receives a copy of the log.
func StartBroker(cmd *exec.Cmd, orphaned syscall.Signal) (*Broker, error) {
	started := make(chan struct{})
	b, notify := &Broker{Stdout: &logs.Buffer{}, Stderr: &logs.Buffer{}, Started: started}, sync.OnceFunc(func() { close(started) })
	cmd.Stdout = io.MultiWriter(b.Stdout, onNewline(notify))
	if cmd.Stderr == nil {
		cmd.Stderr = io.Discard
	}
	cmd.Stderr = io.MultiWriter(b.Stderr, cmd.Stderr)
	var err error
	b.Process, err = Start(cmd, orphaned)
	go func() { <-b.Exited; notify() }()
	return b, err
}

// ReadyLine waits for Started and returns the first line of stdout, including its newline.
func (b *Broker) ReadyLine() string {
	<-b.Started
	return strings.SplitAfter(b.Stdout.String(), "\n")[0]
}

type onNewline func()

func (f onNewline) Write(data []byte) (int, error) {
	if bytes.ContainsRune(data, '\n') {
		f()
	}
	return len(data), nil
}
