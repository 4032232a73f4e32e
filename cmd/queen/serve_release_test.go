//go:build release

package main

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
	"queenmq/store/localpg"
)

func TestServeStartsStopsAndRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	for range 2 {
		s := serve(t, dir)
		ready := readyPattern.FindStringSubmatch(s.ready)
		if ready[3] != "managed" {
			t.Errorf("database=%s, want managed", ready[3])
		}
		if code := s.end(t, syscall.SIGTERM); code != 0 {
			t.Errorf("exit code %d after SIGTERM, want 0; stderr:\n%s", code, s.Stderr)
		}
		// The log is complete only after exit, because stderr is a separate pipe.
		if want := "msg=ready kafka=" + ready[1] + " http=" + ready[2]; !strings.Contains(s.Stderr.String(), want) {
			t.Errorf("the log does not say %q:\n%s", want, s.Stderr)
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
	s := serve(t, dir)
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
	if err := s.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	// Keep signaling, because signals within signalDebounce of the first are ignored.
	for tick := time.Tick(100 * time.Millisecond); s.Running(); <-tick {
		_ = s.Cmd.Process.Signal(syscall.SIGTERM)
	}
	if code := s.Wait(); code != -1 || !strings.Contains(s.Stderr.String(), "stopping") {
		t.Errorf("exit code %d after the second signal, want none: ended by the signal; stderr:\n%s", code, s.Stderr)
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
	if code := s.end(t, syscall.SIGTERM); code != command.ExitFailed || !strings.Contains(s.Stderr.String(), "did not shut down in time") {
		t.Errorf("exit code %d, want %d and the reason; stderr:\n%s", code, command.ExitFailed, s.Stderr)
	}
}

func TestDataDirectoryCannotBeShared(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	first := serve(t, dir)
	second := launch(t, dir)
	if line := second.ReadyLine(); line != "" {
		t.Errorf("the second says %q on stdout, want nothing", line)
	}
	want := "held by process " + strconv.Itoa(first.Cmd.Process.Pid)
	if code := second.Wait(); code != command.ExitFailed || !strings.Contains(second.Stderr.String(), want) {
		t.Errorf("exit code %d, want %d and %q; stderr:\n%s", code, command.ExitFailed, want, second.Stderr)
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
	if line := second.ReadyLine(); line != "" {
		t.Errorf("a second broker on the directory says %q on stdout, want nothing", line)
	}
	if code := second.Wait(); code != command.ExitFailed || !strings.Contains(second.Stderr.String(), "data directory is in use") {
		t.Errorf("exit code %d, want %d and that the directory is in use; stderr:\n%s", code, command.ExitFailed, second.Stderr)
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
	if line := noWait.ReadyLine(); line != "" {
		t.Errorf("ready without a database: %s", line)
	}
	s := launch(t, filepath.Join(dir, "own"), "--database-url", pg.URL())
	poll.Until(t, "the broker waits for the database", func() bool {
		if !s.Running() || s.Stdout.String() != "" {
			t.Fatalf("it does not wait: %q; stderr:\n%s", s.Stdout, s.Stderr)
		}
		return strings.Contains(s.Stderr.String(), "waiting for the database")
	})
	pg, err = localpg.Start(t.Context(), elsewhere)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := pg.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	s.awaitReady(t)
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
		t.Errorf("exit code %d, want 0; stderr:\n%s", code, s.Stderr)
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
