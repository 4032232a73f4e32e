//go:build release

package main

import (
	"bufio"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
)

// ephemeralDir returns the data directory that a ready line names.
func ephemeralDir(t testing.TB, ready string) string {
	t.Helper()
	_, application, _ := strings.Cut(strings.TrimSpace(ready), " application=")
	u, err := url.Parse(application)
	if err != nil || application == "" {
		t.Fatalf("ready line %q: %v", ready, err)
	}
	return filepath.Dir(u.Query().Get("host"))
}

func serveEphemeral(t testing.TB, parent string, args ...string) *serving {
	t.Helper()
	s := launch(t, parent, append(args, "--ephemeral")...)
	s.ready = s.ReadyLine()
	if s.ready == "" {
		t.Fatal(s.Stderr)
	}
	return s
}

func isGone(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func TestEphemeralBrokerEndsWithItsParent(t *testing.T) {
	t.Parallel()
	parent := exec.CommandContext(t.Context(), "sh", "-c", `"$0" serve --ephemeral --kafka-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 --data-dir "$1" 2>&1 & read -r _`,
		os.Args[0], openTempDir(t))
	parent.Env = append(os.Environ(), mainVar+"=1")
	_, _ = parent.StdinPipe()
	output, _ := parent.StdoutPipe()
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "ready ") && !strings.HasPrefix(lines.Text(), "queen: ") {
		t.Log(lines.Text())
	}
	dir := ephemeralDir(t, lines.Text())
	pid := postmaster(t, dir)
	_ = output.Close() // as when the killed parent was reading the log
	_ = parent.Process.Kill()
	_ = parent.Wait()
	poll.Until(t, "the end of the data and PostgreSQL", func() bool { return isGone(dir) && syscall.Kill(pid, 0) != nil })
}

func TestEphemeralStartRemovesOnlyWhatAKilledBrokerLeft(t *testing.T) {
	t.Parallel()
	parent := filepath.Dir(openTempDir(t)) + "/e"
	live, killed := serveEphemeral(t, parent), serveEphemeral(t, parent)
	killed.end(t, syscall.SIGKILL)
	next := serveEphemeral(t, parent)
	poll.Until(t, "the removal", func() bool { return isGone(ephemeralDir(t, killed.ready)) }) // another test's start may be at it
	clusters := map[string]bool{}
	for _, s := range []*serving{live, next} {
		dir := ephemeralDir(t, s.ready)
		if options, err := os.ReadFile(dir + "/pg/postmaster.opts"); !strings.Contains(string(options), "fsync=off") {
			t.Errorf("options of a running server: %s, %v", options, err)
		}
		if code := s.end(t, syscall.SIGHUP); code != 0 || !isGone(dir) || !strings.Contains(s.Stderr.String(), "is ephemeral") {
			t.Errorf("exit code %d, deleted %t:\n%s", code, isGone(dir), s.Stderr)
		}
		clusters[regexp.MustCompile(`cluster=\S+`).FindString(s.Stderr.String())] = true
	}
	if len(clusters) != 2 {
		t.Errorf("cluster ids: %v", clusters)
	}

	data := writeTemp(t, "data")
	refused := launch(t, filepath.Dir(data), "--ephemeral")
	if refused.ReadyLine() != "" || refused.Wait() != 1 || !strings.Contains(refused.Stderr.String(), "is not empty") || isGone(data) {
		t.Errorf("with an existing directory: %s", refused.Stderr)
	}
}

// queenOnPath returns an environment in which the command queen runs this test binary.
func queenOnPath(t *testing.T) []string {
	t.Helper()
	bin := t.TempDir()
	self, err := os.Executable()
	if err := errors.Join(err, os.Symlink(self, filepath.Join(bin, "queen"))); err != nil {
		t.Fatal(err)
	}
	return append(os.Environ(), mainVar+"=1", "PATH="+bin+":"+os.Getenv("PATH"))
}

const suiteExamples = "../../docs/examples/testing"

// runSuite runs a shell command in dir, and expects want in its output.
func runSuite(t *testing.T, dir, command, want string, env ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Dir, cmd.Env = dir, append(append(queenOnPath(t), "PYTHONDONTWRITEBYTECODE=1"), env...)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%s: %v\n%s", command, err, out)
	}
}

// copyExample copies an example project, so that its build leaves nothing in the repository.
func copyExample(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(suiteExamples, name))); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestExamplesForTestSuitesPass(t *testing.T) {
	t.Parallel()
	runSuite(t, suiteExamples, "pytest -p no:cacheprovider", "2 passed", "no_proxy=*")
	runSuite(t, suiteExamples, "node --test", "pass 1", "no_proxy=*")
}

func TestDjangoExamplePassesWithBothRunners(t *testing.T) {
	t.Parallel()
	const test = ".venv/bin/python -W error::RuntimeWarning manage.py test" // Django warns if the database postgres is missing
	dir := copyExample(t, "django")
	runSuite(t, dir, "python3 -m venv .venv && .venv/bin/pip install --no-compile -r requirements.txt", "")
	runSuite(t, dir, test+" --parallel 2", "Ran 4 tests", "no_proxy=*")
	socket := ephemeralDir(t, serveEphemeral(t, openTempDir(t)).ready) + "/run"
	runSuite(t, dir, test+" --testrunner django.test.runner.DiscoverRunner --exclude-tag queen", "Destroying test database",
		"PGHOST="+socket, "PGPORT=5432", "PGUSER=queen_app")
}

func TestEphemeralApplicationCreatesDatabases(t *testing.T) {
	t.Parallel()
	app := applicationSQL(t, serveEphemeral(t, openTempDir(t)))
	app("CREATE DATABASE a", "")
	app("CREATE DATABASE b TEMPLATE template0", "")
	app("DROP DATABASE a", "")
	app("CREATE DATABASE c TEMPLATE queen", "permission denied")
}

// BenchmarkEphemeral compares an ephemeral start with an ordinary first one, in turns. The CPU time includes
// PostgreSQL and the shutdown.
func BenchmarkEphemeral(b *testing.B) {
	serveEphemeral(b, openTempDir(b)).end(b, syscall.SIGTERM) // creates the template
	var cpu, ready [2]time.Duration
	for b.Loop() {
		for i, start := range []func(testing.TB, string, ...string) *serving{serve, serveEphemeral} {
			began := time.Now()
			s := start(b, openTempDir(b))
			ready[i] += time.Since(began)
			s.end(b, syscall.SIGTERM)
			cpu[i] += s.Cmd.ProcessState.UserTime() + s.Cmd.ProcessState.SystemTime()
		}
	}
	for i, name := range []string{"first", "ephemeral"} {
		b.ReportMetric(cpu[i].Seconds()/float64(b.N), name+"-cpu-s")
		b.ReportMetric(ready[i].Seconds()/float64(b.N), name+"-ready-s")
	}
	b.ReportMetric(cpu[1].Seconds()/cpu[0].Seconds(), "cpu-ratio")
}
