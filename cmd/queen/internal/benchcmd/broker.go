package benchcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

const (
	startTimeout = 60 * time.Second
	stopTimeout  = 40 * time.Second // more than a broker's own --shutdown-timeout
)

var readyLine = regexp.MustCompile(`^ready kafka=(\S+) http=(\S+) `)

// ChildBroker is a temporary queen serve process, started from the current executable.
type ChildBroker struct {
	KafkaAddr, HTTPAddr string
	DataDir             string

	dir    string // removed at the end
	cmd    *exec.Cmd
	exited chan error
}

// newTempDir creates a temporary directory that the PostgreSQL user can enter.
func newTempDir() (string, error) {
	dir, err := os.MkdirTemp("", "queen-bench-")
	if err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o755)
}

// StartBroker starts a broker on free ports with a new data directory, and waits for its
// ready line.
func StartBroker(ctx context.Context) (_ *ChildBroker, err error) {
	b := &ChildBroker{exited: make(chan error, 1)}
	b.dir, err = newTempDir()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.Stop())
		}
	}()
	b.DataDir = filepath.Join(b.dir, "data")
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	b.cmd = exec.CommandContext(context.WithoutCancel(ctx), self, "--log-level=warn", "--config", os.DevNull, "serve", "--data-dir", b.DataDir, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0")
	b.cmd.Stderr = os.Stderr
	// A separate process group shields the broker from Ctrl-C, so that it is still running while
	// the benchmark cleans up.
	b.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := b.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := b.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	line := make(chan string, 1)
	go func() {
		first, _ := bufio.NewReader(out).ReadString('\n') // a missing line is reported below
		line <- first
		_, _ = io.Copy(io.Discard, out)
		b.exited <- b.cmd.Wait()
	}()
	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()
	select {
	case first := <-line:
		m := readyLine.FindStringSubmatch(first)
		if m == nil {
			return nil, errors.New("the broker failed to start; see its log above")
		}
		b.KafkaAddr, b.HTTPAddr = m[1], m[2]
		return b, nil
	case <-timeout.C:
		return nil, fmt.Errorf("the broker was not ready within %s", startTimeout)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Stop shuts the broker down, kills it after a timeout, and removes its directory.
func (b *ChildBroker) Stop() error {
	var err error
	if b.cmd != nil && b.cmd.Process != nil {
		_ = b.cmd.Process.Signal(syscall.SIGTERM) // it may be gone already
		timeout := time.NewTimer(stopTimeout)
		defer timeout.Stop()
		select {
		case err = <-b.exited:
		case <-timeout.C:
			err = fmt.Errorf("the broker did not stop within %s and was killed", stopTimeout)
			_ = b.cmd.Process.Kill()
			<-b.exited
		}
		if err != nil {
			err = fmt.Errorf("stop broker: %w", err)
		}
	}
	return errors.Join(err, os.RemoveAll(b.dir))
}
