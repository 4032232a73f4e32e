//go:build long

package workers

import (
	"cmp"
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
	"queenmq/queen/api"
)

// longLease does not expire during a test.
const longLease = 600_000

var (
	stopSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR2}
	queueCount  atomic.Int64
)

type fields = map[string]any

// rig runs the workers of one language on a queue of their own.
type rig struct {
	*testing.T
	command []string
	broker  *broker.Process
	queue   string
	earlier []string // the queues that its workers list before that
	group   string   // empty for the default group
	dir     string
	env     []string    // further variables of its workers
	output  logs.Buffer // of all its workers
	stderr  io.Writer   // replaces output for the log
}

func newRig(t *testing.T, command []string) *rig {
	t.Helper()
	r := &rig{T: t, command: command, broker: harness.Shared(t), queue: fmt.Sprint("jobs-", queueCount.Add(1)), dir: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the workers printed:\n%.20000s", &r.output)
		}
	})
	return r
}

func (r *rig) call(method, path string, body, response any) {
	r.Helper()
	harness.Call(r.Context(), r.T, r.broker, method, "/api/v1/"+path, body, response, http.StatusOK, http.StatusCreated)
}

// create makes the queue a job queue.
func (r *rig) create(options fields) {
	r.Helper()
	r.call(http.MethodPost, "configure", fields{"queue": r.queue, "preset": "jobs", "options": options}, nil)
}

// push stores jobs that are written as "ID:PAYLOAD", or as one word that is both.
func (r *rig) push(jobs ...string) {
	r.Helper()
	var items []harness.Item
	for _, job := range jobs {
		id, payload, _ := strings.Cut(job, ":")
		items = append(items, harness.Item{Queue: r.queue, TransactionID: id, Payload: cmp.Or(payload, id)})
	}
	harness.Push(r.Context(), r.T, r.broker, items...)
}

// quick returns n jobs that complete at once.
func quick(prefix string, n int) (jobs []string) {
	for i := range n {
		jobs = append(jobs, fmt.Sprint(prefix, i))
	}
	return jobs
}

// release ends the jobs with the payload "hold".
func (r *rig) release() {
	r.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, "release"), nil, 0o600); err != nil {
		r.Fatal(err)
	}
}

// start runs a worker, by default with the rig's broker and a long lease.
func (r *rig) start(s settings) *process.Process {
	r.Helper()
	s.Queue, s.Group, s.Lease = r.queue, r.group, cmp.Or(s.Lease, longLease)
	if r.earlier != nil {
		s.Queue, s.Queues = "", append(r.earlier, r.queue)
	}
	if s.URLs == nil {
		s.URLs = []string{"http://" + r.broker.HTTP}
	}
	config, _ := json.Marshal(s) //nolint:errchkjson // it has only text and numbers
	cmd := exec.CommandContext(r.Context(), r.command[0], r.command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = r.dir, &r.output, cmp.Or[io.Writer](r.stderr, &r.output)
	cmd.Env = append(os.Environ(), "WORKER="+string(config), "QUEEN_URL="+strings.Join(s.URLs, ","), "QUEEN_USER="+s.User, "QUEEN_PASSWORD="+s.Password, "QUEEN_CA="+s.CA,
		"QUEEN_PASSWORD_FILE=")
	cmd.Env = append(cmd.Env, r.env...)
	p, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { <-p.Exited })
	return p
}

// request is a POST request of a worker. Its path is relative to /api/v1/.
type request struct{ path, body string }

// relay passes a request to the broker, and returns the status and the body.
type relay func(request) (int, string)

// fault stands between a worker and the broker. The status hangUp closes the connection.
type fault func(q request, forward relay) (int, string)

const hangUp = 0

// behind returns the URLs of a proxy that applies a fault.
func (r *rig) behind(f fault) []string {
	return r.serve(func(out http.ResponseWriter, in *http.Request) {
		body, _ := io.ReadAll(in.Body) // the broker refuses a partial body
		status, response := f(request{strings.TrimPrefix(in.RequestURI, "/api/v1/"), string(body)}, func(q request) (int, string) {
			status, response, err := harness.Try(in.Context(), r.broker, in.Method, "/api/v1/"+q.path, json.RawMessage(cmp.Or(q.body, "{}")))
			if err != nil {
				return hangUp, ""
			}
			return status, string(response)
		})
		if status == hangUp {
			panic(http.ErrAbortHandler)
		}
		out.WriteHeader(status)
		_, _ = io.WriteString(out, response) // the worker repeats the request
	})
}

// inBatches returns the URLs of a proxy that enlarges a worker's first pops, as the worker does itself while its jobs are quick.
func (r *rig) inBatches() []string {
	return r.behind(func(q request, forward relay) (int, string) {
		q.path = strings.Replace(q.path, "batch=1&", "batch=10&", 1)
		return forward(q)
	})
}

// notingPostponements returns the URLs of a proxy that records whether a worker has postponed a job.
func (r *rig) notingPostponements() (urls []string, postponed *atomic.Bool) {
	postponed = new(atomic.Bool)
	return r.behind(func(q request, forward relay) (int, string) {
		if strings.Contains(q.body, `"postpone"`) {
			postponed.Store(true)
		}
		return forward(q)
	}), postponed
}

func (r *rig) serve(handler http.HandlerFunc) []string {
	server := httptest.NewServer(handler)
	r.Cleanup(server.Close)
	return []string{server.URL}
}

func (r *rig) signal(p *process.Process, s os.Signal) {
	r.Helper()
	if err := p.Cmd.Process.Signal(s); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) printed(text string) int { return strings.Count(r.output.String(), text) }

// awaitOutput waits until the workers have printed a text, and fails if p exits first.
func (r *rig) awaitOutput(p *process.Process, text string) {
	r.Helper()
	poll.Until(r, "the output "+text, func() bool { return !p.Running() || r.printed(text) > 0 })
	if r.printed(text) == 0 {
		r.Fatalf("the worker exited without printing %q", text)
	}
}

func (r *rig) awaitExit(p *process.Process, want int) {
	r.Helper()
	poll.Until(r, "the worker's exit", func() bool { return !p.Running() })
	if code := p.Wait(); code != want {
		r.Fatalf("the exit code is %d, want %d", code, want)
	}
}

func (r *rig) pending() int {
	r.Helper()
	var depth struct{ Pending int }
	r.call(http.MethodGet, "resources/queues/"+r.queue+"/depth?group="+cmp.Or(r.group, "__QUEUE_MODE__"), nil, &depth)
	return depth.Pending
}

// awaitPending waits until the queue has that many unfinished jobs.
func (r *rig) awaitPending(want int) {
	r.Helper()
	poll.Until(r, fmt.Sprint(want, " pending jobs"), func() bool { return r.pending() == want })
}

// awaitJob waits until a job is in a state, written as in "retrying, attempts 1, failures 0", and returns the job.
func (r *rig) awaitJob(id, want string) (job api.Job) {
	r.Helper()
	poll.NoError(r, "the state of "+id, func() error {
		job = api.Job{}
		r.call(http.MethodGet, "jobs/"+r.queue+"/"+id+"?consumerGroup="+cmp.Or(r.group, "__QUEUE_MODE__"), nil, &job)
		if got := fmt.Sprintf("%s, attempts %d, failures %d", cmp.Or(job.Outcome, job.State), job.Attempts, job.Failures); !strings.HasPrefix(got, want) {
			return fmt.Errorf("it is %q, want %q", got, want)
		}
		return nil
	})
	return job
}

// wantUncounted takes the queue's next jobs, and fails unless they are these and no earlier delivery has counted.
func (r *rig) wantUncounted(ids ...string) {
	r.Helper()
	var batch api.Batch
	r.call(http.MethodPost, "pop/queue/"+r.queue+"?wait=true&consumerGroup="+cmp.Or(r.group, "__QUEUE_MODE__"), nil, &batch)
	var got []string
	for _, m := range batch.Messages {
		got = append(got, *m.TransactionID+strings.Repeat(" again", m.DeliveryCount-1))
	}
	if fmt.Sprint(got) != fmt.Sprint(ids) {
		r.Errorf("popped %q, want the first deliveries of %q", got, ids)
	}
}
