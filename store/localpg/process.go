package localpg

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"queenmq/store/fileowner"
	"queenmq/store/localpg/internal/diskguard"
)

const (
	pollEvery = 20 * time.Millisecond
	// adoptSettle is how long a leftover server must keep running before it is adopted. The signal
	// from its parent's death may not have taken effect yet.
	adoptSettle = 250 * time.Millisecond
	// leftoverWait is how long the children of a dead postmaster get to exit after each signal.
	leftoverWait = 2 * time.Second
)

var errServerEnded = errors.New("the server process exited")

// process is one postmaster.
type process struct {
	pid     int
	adopted bool
	exited  chan struct{}
	err     error // set before exited closes
}

// exitErr returns the reason for the exit. Call it only after exited is closed.
func (p *process) exitErr() error {
	if p.err != nil {
		return fmt.Errorf("%w (%w)", errServerEnded, p.err)
	}
	return errServerEnded
}

// adoptOrLaunch adopts the cluster's running postmaster if it is usable. Otherwise it cleans up
// after the old one and launches a new one. It must run on the supervisor's thread.
func (s *Server) adoptOrLaunch(ctx context.Context) (*process, error) {
	file, exists, err := readPidfile(s.pgDir)
	if err != nil {
		return nil, err
	}
	if exists && isServer(file.pid, s.pgDir) {
		p := s.watch(file.pid)
		adopted := s.tryAdopt(ctx, p)
		if adopted {
			return p, nil
		}
		if err := s.waitGone(ctx, p); err != nil {
			return nil, err
		}
	}
	killLeftovers(s.pgDir)
	// No server of this cluster is running. The pid in these files may have been reused, or may
	// belong to an unreaped zombie. PostgreSQL would then refuse to start.
	socket := socketPath(s.socketDir, s.cfg.Port)
	for _, stale := range []string{pidfilePath(s.pgDir), socket + ".lock", socket} {
		if err := os.Remove(stale); err == nil {
			s.cfg.Log.InfoContext(ctx, "removed stale files of a killed database server", "file", stale)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("remove stale files of a killed database server: %w", err)
		}
	}
	return s.launch(ctx)
}

// tryAdopt watches a leftover server briefly. The server must keep running, must not be shutting
// down, and must listen on the socket in Server.URL. A server on another socket is told to stop.
func (s *Server) tryAdopt(ctx context.Context, p *process) bool {
	deadline := time.After(s.cfg.StartTimeout)
	settled := time.After(adoptSettle)
	for {
		file, exists, err := readPidfile(s.pgDir)
		if err != nil || !exists || file.pid != p.pid || file.status == "stopping" {
			return false
		}
		if file.socketDir != "" && (file.socketDir != s.socketDir || file.port != s.cfg.Port || file.host != s.tcp.host()) {
			s.cfg.Log.InfoContext(ctx, "stopping an orphaned database server that listens on a different socket", "pid", p.pid, "socket", file.socketDir)
			p.signal(syscall.SIGINT)
			return false
		}
		select {
		case <-settled:
			settled = nil
		case <-time.After(pollEvery):
		case <-p.exited:
			return false
		case <-deadline:
			return false
		case <-ctx.Done():
			return false
		}
		if settled == nil && file.status != "" {
			return true
		}
	}
}

// waitGone waits for a server that is shutting down. It stops the server by force after
// StartTimeout, or when ctx ends.
func (s *Server) waitGone(ctx context.Context, p *process) error {
	s.cfg.Log.InfoContext(ctx, "waiting for an orphaned database server to shut down", "pid", p.pid)
	select {
	case <-p.exited:
	case <-time.After(s.cfg.StartTimeout):
		s.abandon(p)
	case <-ctx.Done():
		s.abandon(p)
		return ctx.Err()
	}
	return nil
}

// launch starts a postmaster. Runs on the supervisor's thread.
func (s *Server) launch(ctx context.Context) (*process, error) {
	args := []string{"-D", s.pgDir}
	fixed := fixedSettings(s.socketDir, s.cfg.Port)
	if s.cfg.ephemeral != nil {
		fixed["fsync"], fixed["full_page_writes"] = "off", "off"
	}
	if err := s.enableTCP(fixed); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(fixed)) {
		args = append(args, "-c", name+"="+fixed[name])
	}
	if s.guard != nil {
		args = append(args, "-c", diskguard.Setting)
	}
	diskguard.PrepareStart(s.pgDir)
	// Use a file, because a pipe would break if the broker died before the server.
	out, err := os.OpenFile(s.startLogPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("start log: %w", err)
	}
	defer out.Close()
	if err := fileowner.Inherit(out.Name()); err != nil {
		return nil, err
	}
	// Only Stop may end the server, so the command must ignore the cancellation of ctx.
	cmd := s.bin.command(context.WithoutCancel(ctx), s.as, s.pgDir, "postgres", args...)
	cmd.Stdout, cmd.Stderr = out, out
	if !s.cfg.detached {
		dieWithParent(cmd.SysProcAttr, syscall.SIGINT)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	p := &process{pid: cmd.Process.Pid, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		p.err = cmd.Wait()
	}()
	return p, nil
}

// watch polls for the exit of a postmaster that is not a child of this process.
func (s *Server) watch(pid int) *process {
	p := &process{pid: pid, adopted: true, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		tick := time.NewTicker(5 * pollEvery)
		defer tick.Stop()
		for !gone(pid, s.pgDir) {
			<-tick.C
		}
	}()
	return p
}

func (p *process) signal(sig syscall.Signal) {
	select {
	case <-p.exited:
	default:
		_ = syscall.Kill(p.pid, sig) // it may have exited since the check
	}
}

// shutdown requests a fast shutdown, and forces the server to stop when the context of Stop ends.
func (s *Server) shutdown(p *process) error {
	s.mu.Lock()
	ctx := s.stopCtx
	s.mu.Unlock()
	if s.temporary != nil { // its data needs no checkpoint
		s.abandon(p)
		return nil
	}
	p.signal(syscall.SIGINT)
	select {
	case <-p.exited:
		killLeftovers(s.pgDir) // the logging collector may exit slightly later
		return nil
	case <-ctx.Done():
	}
	s.abandon(p)
	return fmt.Errorf("database did not shut down in time and was stopped forcibly: %w", ctx.Err())
}

// abandon stops a server and its children immediately, without a checkpoint.
func (s *Server) abandon(p *process) {
	p.signal(syscall.SIGQUIT)
	select {
	case <-p.exited:
	case <-time.After(immediateWait):
		p.signal(syscall.SIGKILL)
		<-p.exited
	}
	killLeftovers(s.pgDir)
}

// killLeftovers kills the children of a dead postmaster. A child in a long statement does not
// notice the death, and no new server can start while it lives.
func killLeftovers(pgDir string) {
	for _, sig := range []syscall.Signal{syscall.SIGQUIT, syscall.SIGKILL} {
		deadline := time.Now().Add(leftoverWait)
		for {
			pids := serverProcesses(pgDir)
			if len(pids) == 0 {
				return
			}
			if time.Now().After(deadline) {
				break
			}
			for _, pid := range pids {
				_ = syscall.Kill(pid, sig)
			}
			time.Sleep(pollEvery)
		}
	}
}

// runLocked runs a command that uses dieWithParent. It keeps the starting thread alive until the
// command has exited.
func runLocked(cmd *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return cmd.Run()
}

func (s *Server) startLogPath() string { return filepath.Join(s.dataDir, "start.log") }

// complaint returns the server's messages about a failed start. They are in the server's log if it
// got as far as opening that, and otherwise in start.log.
func (s *Server) complaint() string {
	early, _ := os.ReadFile(s.startLogPath())
	if !strings.Contains(string(early), "logging collector") {
		return messages(string(early), "LOG:", "FATAL:", "PANIC:", "DETAIL:", "HINT:")
	}
	logs, _ := filepath.Glob(filepath.Join(globEscape(s.pgDir), "log", "*"))
	var newest time.Time
	var late string
	for _, name := range logs {
		if fi, err := os.Stat(name); err == nil && fi.ModTime().After(newest) {
			newest, late = fi.ModTime(), string(tail(name, 64<<10))
		}
	}
	if i := strings.LastIndex(late, "starting PostgreSQL"); i >= 0 {
		late = late[i:]
	}
	if diskguard.CheckStart(s.pgDir) != nil {
		return messages(late, "FATAL:", "PANIC:") // the hint after an interrupted recovery blames corruption
	}
	return messages(late, "FATAL:", "PANIC:", "DETAIL:", "HINT:")
}

// messages returns the last five messages of the given levels in a log. It skips the errors and
// details for clients that connected before the server was ready, which explain nothing.
func messages(log string, levels ...string) string {
	var found []string
	early := map[string]bool{} // the backends of those clients, by log prefix without the time
	for line := range strings.SplitSeq(log, "\n") {
		for _, level := range levels {
			from, msg, ok := strings.Cut(line, level)
			if !ok {
				continue
			}
			_, process, _ := strings.Cut(from, "[")
			if strings.Contains(msg, "the database system is ") {
				early[process] = true
			} else if !early[process] {
				found = append(found, strings.TrimSpace(msg))
			}
		}
	}
	return strings.Join(found[max(0, len(found)-5):], "; ")
}

func tail(name string, n int64) []byte {
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return nil
	}
	b := make([]byte, min(n, fi.Size()))
	m, _ := f.ReadAt(b, fi.Size()-int64(len(b)))
	return b[:m]
}
