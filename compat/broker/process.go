package broker

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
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
	// ReadyTimeout limits the wait for the ready line; 0 means 60 s.
	ReadyTimeout time.Duration
}

// Process is a running broker.
type Process struct {
	// Kafka and HTTP are the listener addresses from the ready line, as host:port.
	Kafka, HTTP string
	// Ready is the whole ready line. ReadyAfter is the time from the start until that line.
	Ready      string
	ReadyAfter time.Duration

	cmd    *exec.Cmd
	exited chan struct{} // closed once the process has exited and its output is read
	out    output        // stdout
	log    output        // stderr
}

// output collects a process's output. It is safe for concurrent use.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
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
		cfg.ReadyTimeout = 60 * time.Second
	}
	args := []string{"serve", "--kafka-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0", "--data-dir", cfg.DataDir}
	if cfg.DatabaseURL != "" {
		args = append(args, "--database-url", cfg.DatabaseURL)
	}
	p := &Process{cmd: exec.Command(cfg.Binary, append(args, cfg.Args...)...), exited: make(chan struct{})}
	p.cmd.Env = os.Environ()
	if cfg.DatabaseURL != "" { // the broker rejects QUEEN_POSTGRES_BIN with an external database
		p.cmd.Env = slices.DeleteFunc(p.cmd.Env, func(v string) bool { return strings.HasPrefix(v, "QUEEN_POSTGRES_BIN=") })
	}
	// Disable the group delays, because tests start many groups and stop many brokers. These are
	// environment variables because older binaries would reject the flags.
	p.cmd.Env = append(p.cmd.Env, "QUEEN_KAFKA_GROUP_INITIAL_DELAY=0s", "QUEEN_KAFKA_GROUP_DRAIN=0s")
	p.cmd.Env = append(p.cmd.Env, cfg.Env...)
	p.cmd.Stderr = &p.log
	if cfg.Log != nil {
		p.cmd.Stderr = io.MultiWriter(&p.log, cfg.Log)
	}
	// A separate process group keeps signals for the test process from reaching the broker.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(p.cmd.SysProcAttr)
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	start := time.Now()
	started, ready := make(chan error, 1), make(chan string, 1)
	go p.run(stdout, started, ready)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start broker: %w", err)
	}
	select {
	case p.Ready = <-ready:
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
		return nil, errors.Join(fmt.Errorf("start broker: %w\n%s", err, p.log.String()), p.Kill())
	}
	return p, nil
}

// run starts the process, sends the first line of its stdout to ready, and waits for it to exit. It
// stays on one OS thread, because the parent-death signal fires when the starting thread exits.
func (p *Process) run(stdout io.Reader, started chan<- error, ready chan<- string) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := p.cmd.Start()
	started <- err
	if err != nil {
		return
	}
	r := bufio.NewReader(io.TeeReader(stdout, &p.out))
	line, _ := r.ReadString('\n') // parseReady reports an incomplete line
	ready <- strings.TrimSpace(line)
	_, _ = io.Copy(io.Discard, r)
	_ = p.cmd.Wait() // the state is in p.cmd.ProcessState
	close(p.exited)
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
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Stdout returns everything the broker has written to stdout, including the ready line.
func (p *Process) Stdout() string { return p.out.String() }

// Log returns everything the broker has written to stderr.
func (p *Process) Log() string { return p.log.String() }

// Kill sends SIGKILL to the broker and waits for it to exit. It does not signal the broker's
// embedded PostgreSQL.
func (p *Process) Kill() error {
	err := p.cmd.Process.Kill()
	<-p.exited
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Signal sends a signal to the broker process only, not to its process group.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Stop sends SIGTERM and waits for the broker to exit. It returns an error if the broker had
// already exited, exits with a non-zero code, or has to be killed after the timeout.
func (p *Process) Stop(timeout time.Duration) error {
	select {
	case <-p.exited:
		return fmt.Errorf("the broker had already exited: %s\n%s", p.cmd.ProcessState, p.log.String())
	default:
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return errors.Join(fmt.Errorf("stop broker: %w", err), p.Kill())
	}
	select {
	case <-p.exited:
	case <-time.After(timeout):
		return errors.Join(fmt.Errorf("the broker was still running %s after SIGTERM\n%s", timeout, p.log.String()), p.Kill())
	}
	if code := p.cmd.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("the broker exited with code %d after SIGTERM\n%s", code, p.log.String())
	}
	return nil
}
