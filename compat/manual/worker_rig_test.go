//go:build long

package manual

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
)

// language describes a worker in docs/examples.
type language struct {
	interpreter, worker, handler string
	// signaled is printed once the worker has seen SIGTERM. Python needs no such line, because it
	// handles a signal before it continues with a response.
	signaled string
}

// workerRig runs a worker that docs/jobs.md links to, with the handler in testdata and a queue of its own.
type workerRig struct {
	*testing.T
	language
	broker     *broker.Process
	queue, dir string
	group      string
	output     logs.Buffer
	process    *process.Process
}

// request is a request of the worker. Its path is relative to /api/v1/.
type request struct{ path, body string }

// relay passes a request to the broker, and returns the status and the body.
type relay func(request) (int, string)

// fault stands between the worker and the broker. The status hangUp closes the connection.
type fault func(r request, forward relay) (int, string)

const hangUp = 0

func noFault(r request, forward relay) (int, string) { return forward(r) }

// inEachLanguage runs a test for each worker, on a new job queue without retries.
func inEachLanguage(t *testing.T, test func(w *workerRig)) {
	t.Helper()
	for _, l := range []language{{"python3", "http_worker.py", "handler.py", ""}, {"node", "http_worker.mjs", "handler.mjs", "signaled"}} {
		t.Run(l.interpreter, func(t *testing.T) {
			t.Parallel()
			w := &workerRig{
				T: t, language: l, broker: harness.Shared(t), group: "__QUEUE_MODE__",
				queue: fmt.Sprint("jobs-", queueCount.Add(1)), dir: exampleDir(t, readRepoFile(t, "docs/jobs.md")),
			}
			w.write(l.handler, readRepoFile(t, "compat/manual/testdata/"+l.handler))
			w.call(http.MethodPost, "configure", fields{"queue": w.queue, "preset": "jobs", "options": fields{"retryLimit": 0}}, nil)
			test(w)
		})
	}
}

// inEachGroup is inEachLanguage for the default group and for a named one.
func inEachGroup(t *testing.T, test func(w *workerRig)) {
	t.Helper()
	inEachLanguage(t, test)
	t.Run("consumerGroup", func(t *testing.T) {
		t.Parallel()
		inEachLanguage(t, func(w *workerRig) {
			w.joinGroup()
			test(w)
		})
	})
}

var queueCount atomic.Int64

type fields = map[string]any

func (w *workerRig) call(method, path string, body, response any) {
	w.Helper()
	harness.Call(w.Context(), w.T, w.broker, method, "/api/v1/"+path, body, response, http.StatusOK, http.StatusCreated)
}

func (w *workerRig) write(name, content string) {
	w.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(content), 0o600); err != nil {
		w.Fatal(err)
	}
}

// joinGroup adds a consumerGroup to the worker's pop, as a reader of the page would.
func (w *workerRig) joinGroup() {
	w.Helper()
	source, err := os.ReadFile(filepath.Join(w.dir, w.worker))
	if err != nil {
		w.Fatal(err)
	}
	w.group = w.queue + "-workers"
	w.write(w.worker, strings.Replace(string(source), "/newsletter?", "/newsletter?consumerGroup="+w.group+"&", 1))
}

func (w *workerRig) push(payloads ...string) {
	w.Helper()
	for _, payload := range payloads {
		harness.Push(w.Context(), w.T, w.broker, harness.Item{Queue: w.queue, Payload: payload})
	}
}

// release ends the jobs with the payload "hold".
func (w *workerRig) release() { w.write("release", "") }

// start runs the worker behind a proxy that applies the fault.
func (w *workerRig) start(leaseSeconds int, f fault) {
	w.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		body, _ := io.ReadAll(in.Body) // the broker refuses a partial body
		status, response := f(request{strings.TrimPrefix(in.RequestURI, "/api/v1/"), string(body)}, w.forward)
		if status == hangUp {
			panic(http.ErrAbortHandler)
		}
		out.WriteHeader(status)
		_, _ = io.WriteString(out, response) // the worker repeats the request
	}))
	w.Cleanup(proxy.Close)
	cmd := exec.CommandContext(w.Context(), w.interpreter, w.worker)
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.dir, &w.output, &w.output
	cmd.Env = append(os.Environ(), "QUEEN_URL="+proxy.URL, fmt.Sprint("LEASE_SECONDS=", leaseSeconds))
	p, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		w.Fatal(err)
	}
	w.process = p
	w.Cleanup(func() {
		<-p.Exited
		if w.Failed() {
			w.Logf("the worker printed:\n%s", &w.output)
		}
	})
}

func (w *workerRig) forward(r request) (int, string) {
	path := "/api/v1/" + strings.Replace(r.path, "/newsletter?", "/"+w.queue+"?", 1)
	status, response, err := harness.Try(w.Context(), w.broker, http.MethodPost, path, json.RawMessage(r.body))
	if err != nil {
		return hangUp, ""
	}
	return status, string(response)
}

// awaitOutput waits until the worker has printed a text.
func (w *workerRig) awaitOutput(text string) {
	w.Helper()
	poll.Until(w, "the output "+text, func() bool { return !w.process.Running() || strings.Contains(w.output.String(), text) })
	if !strings.Contains(w.output.String(), text) {
		w.Fatalf("the worker exited without printing %q", text)
	}
}

// signal sends SIGTERM and returns once the worker has seen it.
func (w *workerRig) signal() {
	w.Helper()
	if err := w.process.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		w.Fatal(err)
	}
	w.awaitOutput(w.signaled)
}

func (w *workerRig) awaitExit(want int) {
	w.Helper()
	poll.Until(w, "the worker's exit", func() bool { return !w.process.Running() })
	if code := w.process.Wait(); code != want {
		w.Fatalf("the exit code is %d, want %d", code, want)
	}
}

// awaitPending waits until the queue has that many unfinished jobs.
func (w *workerRig) awaitPending(want int) {
	w.Helper()
	poll.Until(w, fmt.Sprint(want, " pending jobs"), func() bool {
		var depth struct{ Pending int }
		w.call(http.MethodGet, "resources/queues/"+w.queue+"/depth?group="+w.group, nil, &depth)
		return depth.Pending == want
	})
}

// deadLetters returns the error texts of the queue's dead letters.
func (w *workerRig) deadLetters() (texts []string) {
	w.Helper()
	var dead struct {
		Messages []struct{ ErrorMessage string }
	}
	w.call(http.MethodGet, "dlq?queue="+w.queue, nil, &dead)
	for _, m := range dead.Messages {
		texts = append(texts, m.ErrorMessage)
	}
	return texts
}

// wantUntouched fails unless the queue's only unfinished job is free and has no counted delivery.
func (w *workerRig) wantUntouched(payload string) {
	w.Helper()
	w.awaitPending(1)
	var popped struct {
		Messages []struct {
			Data          string
			DeliveryCount int
		}
	}
	w.call(http.MethodPost, "pop/queue/"+w.queue+"?wait=true&consumerGroup="+w.group, nil, &popped)
	if m := popped.Messages; len(m) != 1 || m[0].Data != payload || m[0].DeliveryCount != 1 {
		w.Errorf("popped %+v, want the first delivery of %s", m, payload)
	}
}
