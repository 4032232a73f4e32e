package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"queenmq/compat/testkit/process"
)

// Config says how to start a broker.
type Config struct {
	// Binary is the path of the queen executable. See Build.
	Binary string
	// DataDir is the data directory. It holds the embedded database unless DatabaseURL is set. See
	// NewDataDir.
	DataDir string
	// DatabaseURL names an existing database. If it is empty, the broker runs embedded PostgreSQL.
	DatabaseURL string
	// Args are additional flags for `queen serve`. They come last, so they override Start's flags.
	Args []string
	// Env holds additional environment variables, as NAME=value.
	Env []string
	// Log, if set, receives the broker's stderr. Process.Log has it in any case.
	Log io.Writer
	// ReadyTimeout limits the wait for the ready line; 0 means 3 minutes.
	ReadyTimeout time.Duration
}

// Process is a running broker.
type Process struct {
	// Kafka and HTTP are the listener addresses from the ready line, as host:port.
	Kafka, HTTP string
	// Ready is the whole ready line. ReadyAfter is the time from the start until that line.
	Ready      string
	ReadyAfter time.Duration

	child *process.Broker
}

// Build compiles the queen binary into dir and returns its path. If QUEEN_BINARY is set, Build
// returns that path instead.
func Build(ctx context.Context, dir string) (string, error) {
	if path := os.Getenv("QUEEN_BINARY"); path != "" {
		// go test sees this call, and reuses no cached result after the binary has changed.
		_, _ = os.Stat(path)
		return path, nil
	}
	path := dir + "/queen"
	out, err := exec.CommandContext(ctx, "go", "build", "-o", path, "queenmq/cmd/queen").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build queen: %w\n%s", err, out)
	}
	return path, nil
}

// Start runs `queen serve` on free loopback ports and waits for its ready line.
func Start(ctx context.Context, cfg Config) (*Process, error) {
	if cfg.ReadyTimeout == 0 {
		cfg.ReadyTimeout = 3 * time.Minute
	}
	var args []string
	if cfg.DatabaseURL != "" {
		args = []string{"--database-url", cfg.DatabaseURL}
	}
	cmd := process.BrokerCommand(cfg.Binary, cfg.DataDir, append(args, cfg.Args...)...)
	cmd.Env = os.Environ()
	if cfg.DatabaseURL != "" { // the broker rejects QUEEN_POSTGRES_BIN with an external database
		cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "QUEEN_POSTGRES_BIN=") })
	}
	// Disable the group delays, because tests start many groups and stop many brokers. These are
	// environment variables because older binaries would reject the flags.
	cmd.Env = append(cmd.Env, "QUEEN_KAFKA_GROUP_INITIAL_DELAY=0s", "QUEEN_KAFKA_GROUP_DRAIN=0s")
	cmd.Env = append(cmd.Env, cfg.Env...)
	cmd.Stderr = cfg.Log
	// A separate process group keeps signals for the test process from reaching the broker.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	start := time.Now()
	child, err := process.StartBroker(cmd, syscall.SIGKILL)
	if err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	p := &Process{child: child}
	select {
	case <-child.Started:
		p.Ready = strings.TrimSpace(child.ReadyLine())
	case <-time.After(cfg.ReadyTimeout):
		err = fmt.Errorf("no ready line after %s", cfg.ReadyTimeout)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	p.ReadyAfter = time.Since(start)
	if err == nil {
		err = p.parseReady()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start broker: %w\n%s", err, p.Log()), p.Kill())
	}
	return p, nil
}

// parseReady reads `ready kafka=HOST:PORT http=HOST:PORT …`.
func (p *Process) parseReady() error {
	rest, ok := strings.CutPrefix(p.Ready, "ready ")
	if !ok {
		return fmt.Errorf("%q is not a ready line", p.Ready)
	}
	for _, field := range strings.Fields(rest) {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "kafka":
			p.Kafka = value
		case "http":
			p.HTTP = value
		}
	}
	if p.Kafka == "" || p.HTTP == "" {
		return fmt.Errorf("%q names no kafka and http address", p.Ready)
	}
	return nil
}

// PID is the broker's process id.
func (p *Process) PID() int { return p.child.Cmd.Process.Pid }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.child.Exited }

// Stdout returns everything the broker has written to stdout, including the ready line.
func (p *Process) Stdout() string { return p.child.Stdout.String() }

// Log returns everything the broker has written to stderr.
func (p *Process) Log() string { return p.child.Stderr.String() }

// Kill sends SIGKILL to the broker and waits for it to exit. It does not signal the broker's
// embedded PostgreSQL.
func (p *Process) Kill() error {
	err := p.child.Cmd.Process.Kill()
	<-p.child.Exited
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Signal sends a signal to the broker process only, not to its process group.
func (p *Process) Signal(s os.Signal) error { return p.child.Cmd.Process.Signal(s) }

// Stop sends SIGTERM and waits for the broker to exit. It returns an error if the broker had
// already exited, exits with a non-zero code, or has to be killed after the timeout.
func (p *Process) Stop(timeout time.Duration) error {
	if !p.child.Running() {
		return fmt.Errorf("the broker had already exited: %s\n%s", p.child.Cmd.ProcessState, p.Log())
	}
	exited := p.child.Terminate(timeout)
	if !exited {
		return errors.Join(fmt.Errorf("the broker was still running %s after SIGTERM\n%s", timeout, p.Log()), p.Kill())
	}
	if code := p.child.Cmd.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("the broker exited with code %d after SIGTERM\n%s", code, p.Log())
	}
	return nil
}
