//go:build long

package e2e

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"queenmq/compat/internal/harness"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// jobQueue is a queue of one test, on which a failed job is dead-lettered at once.
type jobQueue struct {
	*testing.T
	ctx       context.Context
	broker    *client.Client
	url, name string
	stderr    *os.File // if set, that of startScript's worker
}

func newJobQueue(t *testing.T, payloads ...string) *jobQueue {
	t.Helper()
	q := &jobQueue{T: t, ctx: harness.Within(t, harness.CaseMax), url: "http://" + harness.Shared(t).HTTP}
	q.name = strings.ReplaceAll(t.Name(), "/", "-") + "-" + rand.Text()[:8] // the broker outlives a run of the test
	var err error
	q.broker, err = client.New(client.Config{URL: q.url})
	q.must(err)
	t.Cleanup(q.broker.Close)
	_, err = q.broker.Configure(q.ctx, api.ConfigureRequest{Queue: q.name, Options: json.RawMessage(`{"retryLimit":0}`)})
	q.must(err)
	for _, payload := range payloads {
		_, err = q.broker.Push(q.ctx, fmt.Appendf(nil, `{"queue":%q,"payload":%s}`, q.name, payload))
		q.must(err)
	}
	return q
}

// set changes options of the queue.
func (q *jobQueue) set(options string) {
	q.Helper()
	_, err := q.broker.Configure(q.ctx, api.ConfigureRequest{Queue: q.name, Mode: "merge", Options: json.RawMessage(options)})
	q.must(err)
}

func (q *jobQueue) must(err error) {
	q.Helper()
	if err != nil {
		q.Fatal(err)
	}
}

// command returns a worker. Its lease, and with it the timeout of its requests, is long enough for
// a stalled machine, unless the flags set another.
func (q *jobQueue) command(flags string, program ...string) *exec.Cmd {
	args := slices.Concat([]string{"work", q.name, "--url", q.url, "--lease", "1h"}, strings.Fields(flags), []string{"--"}, program)
	cmd := exec.CommandContext(q.ctx, harness.Executable(q.T), args...)
	cmd.Stderr = q.Output()
	return cmd
}

func (q *jobQueue) pending() int64 {
	q.Helper()
	depth, err := q.broker.Depth(q.ctx, q.name, url.Values{"group": {api.DefaultGroup}})
	q.must(err)
	return depth.Pending
}

// expect checks the number of unfinished jobs and the reasons of the dead letters.
func (q *jobQueue) expect(pending int64, reasons ...string) {
	q.Helper()
	left := q.pending()
	letters, err := q.broker.DeadLetters(q.ctx, url.Values{"queue": {q.name}})
	q.must(err)
	var got []string
	for _, d := range letters.Messages {
		got = append(got, d.ErrorMessage)
	}
	if left != pending || !slices.Equal(got, reasons) {
		q.Errorf("%d jobs are pending, and the dead letters say %q; want %d and %q", left, got, pending, reasons)
	}
}

// startScript starts a worker whose shell script writes a line to file descriptor 3, and waits for
// that line. The returned function waits until every process that holds the descriptor has ended.
// Any attempt may write the line, because a stall can end a short lease before the first one does.
func (q *jobQueue) startScript(flags, script string) (worker *exec.Cmd, awaitExit func()) {
	fifo := filepath.Join(q.TempDir(), "fifo")
	q.must(syscall.Mkfifo(fifo, 0o600))
	worker = q.command(flags, "sh", "-c", `exec 3> "$0"; `+script, fifo)
	if q.stderr != nil {
		worker.Stderr = q.stderr
	}
	lines, err := os.OpenFile(fifo, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	q.must(err)
	q.Cleanup(func() { _ = lines.Close() })
	deadline, _ := q.ctx.Deadline()
	_ = lines.SetDeadline(deadline) // macOS has no deadlines for a FIFO
	keepOpen, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	q.must(err)
	defer keepOpen.Close()
	q.must(worker.Start())
	q.Cleanup(func() { _, _ = worker.Process.Kill(), worker.Wait() })
	_, err = bufio.NewReader(lines).ReadString('\n')
	q.must(err)
	return worker, func() {
		q.Helper()
		_, err := io.Copy(io.Discard, lines)
		q.must(err)
	}
}

// stubborn is a script with a child process. Both ignore SIGTERM.
const stubborn = `trap '' TERM; sleep 600 & echo >&3; wait`

// unreadPipe returns a pipe that is full, and whose reader stays open but never reads.
func (q *jobQueue) unreadPipe() *os.File {
	reader, writer, err := os.Pipe()
	q.must(err)
	q.Cleanup(func() { _, _ = reader.Close(), writer.Close() })
	raw, err := writer.SyscallConn()
	q.must(err)
	q.must(raw.Control(func(fd uintptr) {
		for err == nil { // os.Pipe has made it non-blocking
			_, err = syscall.Write(int(fd), []byte{0})
		}
	}))
	return writer
}
