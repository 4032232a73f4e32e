//go:build long

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/testkit/process"
	"queenmq/store/localpg"
)

var readyPattern = regexp.MustCompile(`^ready kafka=(127\.0\.0\.1:\d+) http=(127\.0\.0\.1:\d+) database=(managed|external) version=\S+\n$`)

// serving is a broker in a process of its own.
type serving struct {
	*process.Broker
	ready string // the ready line
}

// serve starts a broker on free ports and waits for its ready line.
func serve(t testing.TB, dir string, args ...string) *serving {
	t.Helper()
	s := launch(t, dir, args...)
	s.awaitReady(t)
	return s
}

func (s *serving) awaitReady(t testing.TB) {
	t.Helper()
	s.ready = s.ReadyLine()
	if !readyPattern.MatchString(s.ready) {
		t.Fatalf("ready line is %q; stderr:\n%s", s.ready, s.Stderr)
	}
}

// launch starts a broker and shuts it down when the test ends. It does not kill the broker, because
// the embedded PostgreSQL would then still write to the directory while the test removes it.
func launch(t testing.TB, dir string, args ...string) *serving {
	t.Helper()
	cmd := process.BrokerCommand(os.Args[0], dir, args...)
	cmd.WaitDelay = 2 * time.Minute
	cmd.Env = append(os.Environ(), mainVar+"=1")
	if postgresBin != "" && !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--database-url") }) {
		cmd.Env = append(cmd.Env, localpg.BinDirVar+"="+postgresBin)
	}
	b, err := process.StartBroker(cmd, syscall.SIGTERM)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		exited := b.Terminate(2 * time.Minute)
		if !exited {
			_ = cmd.Process.Kill()
			b.Wait()
		}
	})
	return &serving{Broker: b}
}

// end signals the process, waits for it and returns its exit code. It checks that stdout had
// nothing after the ready line.
func (s *serving) end(t testing.TB, sig os.Signal) int {
	t.Helper()
	if err := s.Cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
	code := s.Wait()
	if rest := strings.TrimPrefix(s.Stdout.String(), s.ready); rest != "" {
		t.Errorf("stdout has more than the ready line: %q", rest)
	}
	return code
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

// openTempDir is t.TempDir, enterable by the user who runs PostgreSQL.
func openTempDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{dir, filepath.Dir(dir)} {
		if err := os.Chmod(d, 0o711); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// BenchmarkStart measures the time until the ready line. On an idle machine, expect less than 10 s
// for a first start and less than 2 s for a restart.
func BenchmarkStart(b *testing.B) {
	for _, c := range []struct {
		name     string
		previous os.Signal // ends the previous broker in the directory; nil if there was none
	}{{"first", nil}, {"restart", syscall.SIGTERM}, {"after-kill", syscall.SIGKILL}} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				dir := filepath.Join(openTempDir(b), "q")
				if c.previous != nil {
					serve(b, dir).end(b, c.previous)
				}
				b.StartTimer()
				s := serve(b, dir)
				b.StopTimer()
				s.end(b, syscall.SIGTERM)
				b.StartTimer()
			}
		})
	}
}
