package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/store/localpg"
)

var readyPattern = regexp.MustCompile(`^ready kafka=(127\.0\.0\.1:\d+) http=(127\.0\.0\.1:\d+) database=(managed|external) version=\S+\n$`)

// .ci/run sets quietVar when nothing else is running, which enables the strict startup time
// limits. Otherwise the limits are much wider.
const quietVar = "QUEEN_TEST_QUIET"

var (
	firstStartMax = bound(10 * time.Second)
	restartMax    = bound(2 * time.Second)
)

func bound(quiet time.Duration) time.Duration {
	if os.Getenv(quietVar) != "" {
		return quiet
	}
	return 20 * quiet
}

// serving is a broker in a process of its own.
type serving struct {
	cmd    *exec.Cmd
	ready  string // the ready line
	rest   chan string
	stderr *lockedBuffer
}

// serve starts a broker on free ports and waits for its ready line.
func serve(t *testing.T, dir string, args ...string) *serving {
	t.Helper()
	s := launch(t, dir, args...)
	s.ready = <-s.rest
	if !readyPattern.MatchString(s.ready) {
		t.Fatalf("ready line is %q; stderr:\n%s", s.ready, s.stderr)
	}
	return s
}

// launch starts a broker and shuts it down when the test ends. It does not kill the broker, because
// the embedded PostgreSQL would then still write to the directory while the test removes it.
func launch(t *testing.T, dir string, args ...string) *serving {
	t.Helper()
	args = append([]string{"serve", "--data-dir", dir, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0"}, args...)
	ctx, stop := context.WithCancel(context.Background())
	s := &serving{cmd: exec.CommandContext(ctx, os.Args[0], args...), rest: make(chan string, 16), stderr: &lockedBuffer{}}
	s.cmd.Cancel = func() error { return s.cmd.Process.Signal(syscall.SIGTERM) }
	s.cmd.WaitDelay = 2 * time.Minute
	t.Cleanup(func() {
		stop()
		_ = s.cmd.Wait() // the test may have waited already
	})
	s.cmd.Env = append(os.Environ(), mainVar+"=1")
	if postgresBin != "" && !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--database-url") }) {
		s.cmd.Env = append(s.cmd.Env, localpg.BinDirVar+"="+postgresBin)
	}
	s.cmd.Stderr = s.stderr
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(s.rest)
		for r := bufio.NewReader(out); ; {
			line, err := r.ReadString('\n')
			if line != "" {
				s.rest <- line
			}
			if err != nil {
				return
			}
		}
	}()
	return s
}

// end signals the process, waits for it and returns its exit code. It checks that stdout had
// nothing after the ready line.
func (s *serving) end(t *testing.T, sig os.Signal) int {
	t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
	for line := range s.rest {
		t.Errorf("stdout has another line: %q", line)
	}
	_ = s.cmd.Wait() // the exit code is returned below
	return s.cmd.ProcessState.ExitCode()
}

// postmaster returns the process ID in postmaster.pid.
func postmaster(t *testing.T, dir string) int {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "pg", "postmaster.pid"))
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(b), "\n")
	pid, err := strconv.Atoi(first)
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// openTempDir is t.TempDir, enterable by the user who runs PostgreSQL.
func openTempDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{dir, filepath.Dir(dir)} {
		if err := os.Chmod(d, 0o711); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestServeStartsStopsAndRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	for _, bound := range []time.Duration{firstStartMax, restartMax} {
		start := time.Now()
		s := serve(t, dir)
		if took := time.Since(start); took > bound {
			t.Errorf("ready after %s, want %s\n%s", took, bound, s.stderr)
		}
		ready := readyPattern.FindStringSubmatch(s.ready)
		if ready[3] != "managed" {
			t.Errorf("database=%s, want managed", ready[3])
		}
		if code := s.end(t, syscall.SIGTERM); code != 0 {
			t.Errorf("exit code %d after SIGTERM, want 0; stderr:\n%s", code, s.stderr)
		}
		// The log is complete only after exit, because stderr is a separate pipe.
		if want := "msg=ready kafka=" + ready[1] + " http=" + ready[2]; !strings.Contains(s.stderr.String(), want) {
			t.Errorf("the log does not say %q:\n%s", want, s.stderr)
		}
		if _, err := os.Stat(filepath.Join(dir, "pg", "postmaster.pid")); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("postmaster.pid after a clean stop: %v, want it gone", err)
		}
	}
}

func TestServeAfterKill(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	serve(t, dir).end(t, syscall.SIGKILL)
	start := time.Now()
	s := serve(t, dir)
	if took := time.Since(start); took > restartMax {
		t.Errorf("ready %s after a kill, want %s\n%s", took, restartMax, s.stderr)
	}
	if code := s.end(t, syscall.SIGINT); code != 0 {
		t.Errorf("exit code %d after SIGINT, want 0", code)
	}
}

func TestSecondSignalExitsImmediately(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	s := serve(t, dir, "--shutdown-timeout=10m")
	// A stopped database keeps the shutdown waiting.
	pid := postmaster(t, dir)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	killDatabase := sync.OnceFunc(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
	defer killDatabase()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	// Keep signaling, because signals within signalDebounce of the first are ignored.
	ended := make(chan struct{})
	go func() {
		for tick := time.NewTicker(100 * time.Millisecond); ; {
			select {
			case <-tick.C:
				_ = s.cmd.Process.Signal(syscall.SIGTERM)
			case <-ended:
				return
			}
		}
	}()
	_ = s.cmd.Wait()
	close(ended)
	if code := s.cmd.ProcessState.ExitCode(); code != -1 || !strings.Contains(s.stderr.String(), "stopping") {
		t.Errorf("exit code %d after the second signal, want none: ended by the signal; stderr:\n%s", code, s.stderr)
	}
	// The next start ends the database's remaining processes.
	killDatabase()
	serve(t, dir)
}

func TestShutdownHasADeadline(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	s := serve(t, dir, "--shutdown-timeout=100ms")
	if err := syscall.Kill(postmaster(t, dir), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if code := s.end(t, syscall.SIGTERM); code != command.ExitFailed || !strings.Contains(s.stderr.String(), "did not shut down in time") {
		t.Errorf("exit code %d, want %d and the reason; stderr:\n%s", code, command.ExitFailed, s.stderr)
	}
}

func TestDataDirectoryCannotBeShared(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	first := serve(t, dir)
	second := launch(t, dir)
	if line, ok := <-second.rest; ok {
		t.Errorf("the second says %q on stdout, want nothing", line)
	}
	_ = second.cmd.Wait()
	want := "held by process " + strconv.Itoa(first.cmd.Process.Pid)
	if code := second.cmd.ProcessState.ExitCode(); code != command.ExitFailed || !strings.Contains(second.stderr.String(), want) {
		t.Errorf("exit code %d, want %d and %q; stderr:\n%s", code, command.ExitFailed, want, second.stderr)
	}
}

func TestServeOnAnExternalDatabase(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	pg, err := localpg.Start(t.Context(), localpg.Config{DataDir: filepath.Join(dir, "elsewhere"), BinDir: postgresBin})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := pg.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	own := filepath.Join(dir, "own")
	s := serve(t, own, "--database-url", pg.URL())
	if got := readyPattern.FindStringSubmatch(s.ready)[3]; got != "external" {
		t.Errorf("database=%s, want external", got)
	}
	// A second broker in the same data directory would take the first broker's ID.
	second := launch(t, own, "--database-url", pg.URL())
	if line, ok := <-second.rest; ok {
		t.Errorf("a second broker on the directory says %q on stdout, want nothing", line)
	}
	_ = second.cmd.Wait()
	if code := second.cmd.ProcessState.ExitCode(); code != command.ExitFailed || !strings.Contains(second.stderr.String(), "data directory is in use") {
		t.Errorf("exit code %d, want %d and that the directory is in use; stderr:\n%s", code, command.ExitFailed, second.stderr)
	}
	if code := s.end(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d, want 0", code)
	}
	if _, err := os.Stat(filepath.Join(own, "pg")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an embedded cluster was created despite the external database: %v", err)
	}
}

func TestServeWaitsForItsDatabase(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	elsewhere := localpg.Config{DataDir: filepath.Join(dir, "elsewhere"), BinDir: postgresBin}
	pg, err := localpg.Start(t.Context(), elsewhere)
	if err != nil {
		t.Fatal(err)
	}
	if err := pg.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	noWait := launch(t, filepath.Join(dir, "impatient"), "--database-url", pg.URL(), "--database-wait=0s")
	for line := range noWait.rest {
		t.Errorf("ready without a database: %s", line)
	}
	s := launch(t, filepath.Join(dir, "own"), "--database-url", pg.URL())
	for tick := time.NewTicker(10 * time.Millisecond); !strings.Contains(s.stderr.String(), "waiting for the database"); <-tick.C {
		select {
		case line := <-s.rest:
			t.Fatalf("it does not wait: %q; stderr:\n%s", line, s.stderr)
		default:
		}
	}
	pg, err = localpg.Start(t.Context(), elsewhere)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := pg.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	s.ready = <-s.rest
	if !readyPattern.MatchString(s.ready) {
		t.Fatalf("ready line is %q; stderr:\n%s", s.ready, s.stderr)
	}
	if code := s.end(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d, want 0", code)
	}
}

// Acknowledged data is already committed, so a clean shutdown does not need the database.
func TestServeStopsWithoutItsDatabase(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	pg, err := localpg.Start(t.Context(), localpg.Config{DataDir: filepath.Join(dir, "elsewhere"), BinDir: postgresBin})
	if err != nil {
		t.Fatal(err)
	}
	s := serve(t, filepath.Join(dir, "own"), "--database-url", pg.URL())
	if err := pg.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if code := s.end(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d, want 0; stderr:\n%s", code, s.stderr)
	}
}

func TestPortConflictIsReportedBeforeTheDatabaseStarts(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := filepath.Join(openTempDir(t), "q")
	code, out, log := runQueen("serve", "--data-dir", dir, "--kafka-addr", taken.Addr().String(), "--http-addr=127.0.0.1:0")
	if code != command.ExitFailed || out != "" || !strings.Contains(log, "--kafka-addr") || !strings.Contains(log, "in use") {
		t.Errorf("code %d, stdout %q, stderr %q; want a failure that names --kafka-addr", code, out, log)
	}
	code, _, log = runQueen("serve", "--data-dir", dir, "--kafka-addr=127.0.0.1:0", "--http-addr", taken.Addr().String())
	if code != command.ExitFailed || !strings.Contains(log, "--http-addr") || strings.Contains(log, "closed") {
		t.Errorf("code %d, stderr %q; want a failure that names --http-addr, and nothing about parts", code, log)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("data directory: %v, want none made", err)
	}
}

func TestNonLoopbackAddressRequiresInsecure(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	f := func(want string, args ...string) {
		t.Helper()
		args = append([]string{"serve", "--data-dir", dir, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0"}, args...)
		code, _, log := runQueen(args...)
		if code != command.ExitFailed || !strings.Contains(log, want) {
			t.Errorf("queen %v: code %d, stderr %q; want %q", args, code, log, want)
		}
	}
	f("--insecure", "--kafka-addr=0.0.0.0:0")
	f("--insecure", "--http-addr=:0")
	f("--insecure", "--http-addr=[::]:0")
	f("--advertised-addr", "--kafka-addr=0.0.0.0:0", "--insecure")
	f("--kafka-addr", "--kafka-addr=127.0.0.1")
}

func TestBrowsersMayUseTheAllowedHosts(t *testing.T) {
	t.Parallel()
	s := serve(t, openTempDir(t), "--http-allowed-hosts=a.example,b.example")
	defer s.end(t, syscall.SIGTERM)
	for host, want := range map[string]int{"b.example": 200, "c.example": 403} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+readyPattern.FindStringSubmatch(s.ready)[2]+"/status", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host, r.Close = host, true
		r.Header.Set("Origin", "http://"+host)
		w, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = w.Body.Close()
		if w.StatusCode != want {
			t.Errorf("%s: status %d, want %d", host, w.StatusCode, want)
		}
	}
}
