//go:build release

package main

import (
	"bufio"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
)

// subreaperVar makes a process of the test binary adopt orphans, as process 1 does.
const subreaperVar = "QUEEN_TEST_SUBREAPER"

func init() {
	const setChildSubreaper = 36
	if os.Getenv(subreaperVar) != "" {
		if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); errno != 0 {
			panic(errno)
		}
	}
	if os.Getenv(mainVar) == "" && signal.Ignored(syscall.SIGHUP) { // the commands would inherit nohup from the test run
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
}

// startQueen starts a command of the test binary as a subreaper. Outputs that cmd lacks go to the buffer.
func startQueen(t *testing.T, cmd *exec.Cmd) (*process.Process, *logs.Buffer) {
	t.Helper()
	log := &logs.Buffer{}
	cmd.Env = append(os.Environ(), mainVar+"=1", subreaperVar+"=1")
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	if cmd.Stderr == nil {
		cmd.Stderr = log
	}
	p, err := process.Start(cmd, syscall.SIGTERM)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Cmd.Process.Signal(syscall.SIGTERM); p.Wait() })
	return p, log
}

func send(t *testing.T, p *process.Process, signals ...syscall.Signal) {
	t.Helper()
	for _, s := range signals {
		if err := p.Cmd.Process.Signal(s); err != nil {
			t.Fatalf("%v: %v", s, err)
		}
	}
}

func awaitReaped(t *testing.T, pids ...string) {
	t.Helper()
	for _, pid := range pids {
		poll.Until(t, "the end of process "+pid, func() bool { return isGone("/proc/" + pid) })
	}
}

func newPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	return r, w
}

func TestWorkerReapsOrphansAndKeepsTheExitCodesOfItsPrograms(t *testing.T) {
	t.Parallel()
	const jobs = 60
	s := newSession(t)
	s.ok("queue create q --preset jobs", "q")
	s.ok("push q"+strings.Repeat(" 1", jobs), "queued")
	var orphans logs.Buffer
	cmd := exec.Command(os.Args[0], "work", "q", "--url", s.http, "-c", "8", "--", "sh", "-c", "sleep 600 >/dev/null 2>&1 & echo $!; exit 65")
	cmd.Stdout = &orphans
	startQueen(t, cmd)
	poll.Until(t, "all jobs", func() bool { return strings.Count(orphans.String(), "\n") >= jobs })
	awaitReaped(t, strings.Fields(orphans.String())...)
	s.eventually("dlq list q", `"total":60}`)
	if _, out, _ := runQueen(s.args("dlq list q")...); strings.Count(out, "exit status 65") != jobs {
		t.Errorf("an exit code was lost: %s", out)
	}
}

func TestBrokerReapsTheChildrenOfACrashedDatabase(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	p, log := startQueen(t, process.BrokerCommand(os.Args[0], dir))
	poll.Until(t, "the ready line", func() bool { return strings.Contains(log.String(), "\nready kafka=") })
	pid := strconv.Itoa(postmaster(t, dir))
	children, err := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	if err == nil {
		err = syscall.Kill(postmaster(t, dir), syscall.SIGKILL)
	}
	if err != nil || len(children) == 0 {
		t.Fatalf("children %q, %v", children, err)
	}
	awaitReaped(t, strings.Fields(string(children))...)
	poll.Until(t, "the server's exit status", func() bool { return strings.Contains(log.String(), "signal: killed") })
	send(t, p, syscall.SIGTERM)
}

func TestBrokerOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	stdout, stdoutEnd := newPipe(t)
	stderr, stderrEnd := newPipe(t)
	cmd := process.BrokerCommand(os.Args[0], openTempDir(t))
	cmd.Stdout, cmd.Stderr, _ = stdoutEnd, stderrEnd, stderr.Close()
	p, _ := startQueen(t, cmd)
	_ = stdoutEnd.Close()
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatalf("no ready line: %v, %v", err, p.Wait())
	}
	s := cliSession{T: t, http: readyPattern.FindStringSubmatch(line)[2]}
	s.ok("push q 1", "queued")

	// An ordinary command still ends quietly.
	consume := exec.Command(os.Args[0], s.args("consume q --follow")...)
	consume.Stdout = stderrEnd
	consumer, log := startQueen(t, consume)
	consumer.Wait()
	if consume.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGPIPE || log.String() != "" {
		t.Errorf("queen consume: %v: %s", consume.ProcessState, log)
	}

	send(t, p, syscall.SIGHUP)
	if p.Wait() != 0 {
		t.Errorf("queen serve: %v", cmd.ProcessState)
	}
}

func TestBrokerNeedsNoReaderOfItsReadyLine(t *testing.T) {
	t.Parallel()
	stdout, stdoutEnd := newPipe(t)
	cmd := process.BrokerCommand(os.Args[0], openTempDir(t))
	cmd.Stdout, _ = stdoutEnd, stdout.Close()
	p, log := startQueen(t, cmd)
	poll.Until(t, "the broker", func() bool { return strings.Contains(log.String(), "applications and ORMs") || !p.Running() })
	send(t, p, syscall.SIGQUIT)
	if p.Wait() != 0 || !strings.Contains(log.String(), "quit signal received") {
		t.Errorf("%v:\n%s", cmd.ProcessState, log)
	}
}

func TestSignalsLetAWorkerFinishItsJob(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	for queue, c := range map[string]struct {
		trap    string
		signals []syscall.Signal
	}{
		"hup":   {":", []syscall.Signal{syscall.SIGHUP}},
		"quit":  {":", []syscall.Signal{syscall.SIGQUIT}},
		"nohup": {`trap "" HUP PIPE`, []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGPIPE}},
	} {
		s.ok("push "+queue+" 1", "queued")
		gate := filepath.Join(t.TempDir(), "gate")
		const job = `grep SigIgn /proc/$$/status; until [ -e "$0" ]; do sleep 0.02; done`
		p, log := startQueen(t, exec.Command("sh", "-c", c.trap+`; exec "$@"`, "sh", os.Args[0], "work", queue, "--url", s.http, "--", "sh", "-c", job, gate))
		poll.Until(t, "the job", func() bool { return strings.Contains(log.String(), "SigIgn") })
		if ignored, err := strconv.ParseUint(strings.Fields(log.String())[1], 16, 64); err != nil || ignored&(1<<(syscall.SIGHUP-1)|1<<(syscall.SIGPIPE-1)) != 0 {
			t.Errorf("%s: the program ignores signals: %s", queue, log)
		}
		send(t, p, c.signals...)
		if err := os.WriteFile(gate, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if queue == "nohup" {
			s.ok("push nohup 2", "queued")
			poll.Until(t, "the next job", func() bool { return strings.Count(log.String(), "SigIgn") == 2 })
			s.eventually("queue depth nohup", `"totalPending":0`)
			send(t, p, syscall.SIGTERM)
		}
		if p.Wait() != 0 {
			t.Fatalf("%s: %v: %s", queue, p.Cmd.ProcessState, log)
		}
		s.ok("queue depth "+queue, `"totalPending":0`)
	}
}

func TestHangupStopsAMirrorInOrder(t *testing.T) {
	t.Parallel()
	source, target := newSession(t), newSession(t)
	source.ok("topic create t", "partitions")
	reader, closed := newPipe(t)
	cmd := exec.Command(os.Args[0], target.args("mirror run --from "+source.kafka)...)
	cmd.Stderr, _ = closed, reader.Close()
	p, _ := startQueen(t, cmd)
	target.eventually("queue list", `"mirrored":true`)
	send(t, p, syscall.SIGPIPE, syscall.SIGHUP)
	if p.Wait() != 0 {
		t.Error(cmd.ProcessState)
	}
}
