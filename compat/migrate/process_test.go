//go:build clients

package migrate

import (
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/testkit/logs"
)

// process is a program that runs beside a test, and is killed when the test ends.
type process struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	exited chan struct{}
	out    logs.Buffer // stdout and stderr
}

func start(t *testing.T, name string, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: exec.CommandContext(t.Context(), name, args...), exited: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.out
	var err error
	p.stdin, err = p.cmd.StdinPipe()
	check(t, err)
	check(t, p.cmd.Start())
	go func() {
		_ = p.cmd.Wait() // the state is in p.cmd.ProcessState
		close(p.exited)
	}()
	t.Cleanup(func() {
		<-p.exited
		if t.Failed() {
			out := p.output()
			t.Logf("%s printed:\n%s", p.cmd, out[max(0, len(out)-6000):])
		}
	})
	return p
}

func (p *process) output() string { return p.out.String() }

// until repeats an attempt until it succeeds. It fails at once if the process has exited.
func (p *process) until(attempt func() error) {
	p.t.Helper()
	slow.NoError(p.t, "the process", func() error {
		select {
		case <-p.exited:
			if err := attempt(); err != nil {
				p.t.Fatalf("the process has ended with %s: %v", p.cmd.ProcessState, err)
			}
			return nil
		default:
			return attempt()
		}
	})
}

// await waits for a line that matches a pattern, and returns the pattern's last group.
func (p *process) await(pattern string) string {
	p.t.Helper()
	re := regexp.MustCompile(`(?m)^` + pattern + `\n`)
	var match []string
	p.until(func() error {
		match = re.FindStringSubmatch(p.output())
		if match == nil {
			return fmt.Errorf("no line matches %q", pattern)
		}
		return nil
	})
	return match[len(match)-1]
}

// finish closes stdin, which ends the Java programs of this package, and waits for a successful exit.
func (p *process) finish() {
	p.t.Helper()
	_ = p.stdin.Close() // it is closed already if the process has exited
	select {
	case <-p.exited:
	case <-time.After(waitMax):
		p.t.Fatalf("%s is still running after %s", p.cmd, waitMax)
	}
	if !p.cmd.ProcessState.Success() {
		p.t.Fatalf("%s: %s", p.cmd, p.cmd.ProcessState)
	}
}

// terminate sends SIGTERM and waits for a successful exit.
func (p *process) terminate() {
	p.t.Helper()
	check(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	p.finish()
}
