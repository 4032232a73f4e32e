package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// The queue and the group of the worker tests.
const (
	jobs  = "jobs"
	group = "g"
)

// stuckAfter is when a test stops waiting for an event.
const stuckAfter = 2 * time.Minute

func await[T any](t *testing.T, events <-chan T) T {
	t.Helper()
	select {
	case v := <-events:
		return v
	case <-time.After(stuckAfter):
		t.Fatal("the event did not happen")
		panic("unreachable")
	}
}

func (c *cluster) configure(queue, options string) {
	ok(c.Configure(c.t.Context(), api.ConfigureRequest{Queue: queue, Mode: "merge", Options: json.RawMessage(options)}))
}

// push stores a job for each id, each in its own request. An id such as "p/a" is in partition p.
func (c *cluster) push(ids ...string) {
	for _, id := range ids {
		partition, _, found := strings.Cut(id, "/")
		if !found {
			partition = "Default"
		}
		ok(c.Push(c.t.Context(), fmt.Appendf(nil, `{"queue":%q,"partition":%q,"transactionId":%q,"payload":1}`, jobs, partition, id)))
	}
}

// fill stores n jobs with the ids 0, 1 and so on, spread over partitions.
func (c *cluster) fill(n, partitions int) {
	items := make([][]byte, n)
	for i := range items {
		items[i] = fmt.Appendf(nil, `{"queue":%q,"partition":"p%d","transactionId":"%d","payload":1}`, jobs, i%partitions, i)
	}
	ok(c.Push(c.t.Context(), items...))
}

// stored returns the ids in a queue, by partition and offset.
func (c *cluster) stored(queue string) (ids []string) {
	page, err := c.Browse(c.t.Context(), url.Values{"queue": {queue}, "limit": {"1000"}})
	if !client.HasCode(err, "unknown_queue") {
		must(c.t, err)
	}
	for _, m := range page.Messages {
		ids = append(ids, *m.TransactionID)
	}
	return ids
}

func (c *cluster) pending() int64 {
	return ok(c.Depth(c.t.Context(), jobs, url.Values{"group": {group}})).Pending
}

// deadLetters returns the id and the first line of the reason of each dead letter.
func (c *cluster) deadLetters() (letters []string) {
	for _, d := range ok(c.DeadLetters(c.t.Context(), url.Values{"queue": {jobs}})).Messages {
		reason, _, _ := strings.Cut(d.ErrorMessage, "\n")
		letters = append(letters, *d.TransactionID+": "+reason)
	}
	return letters
}

// running is a worker that a test has started.
type running struct {
	c      *cluster
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

// start runs a worker. By default its leases are too long to expire.
func (c *cluster) start(cfg client.WorkerConfig, handler client.Handler) *running {
	return c.startWith(cfg, handler, (*client.Worker).Run)
}

// startWith is start with a substitute for Worker.Run.
func (c *cluster) startWith(cfg client.WorkerConfig, handler client.Handler, run func(*client.Worker, context.Context) error) *running {
	cfg.Queue, cfg.Group = jobs, group
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(c.t.Output(), nil))
	}
	if cfg.URLs == nil {
		cfg.URLs = []string{c.url}
	}
	if cfg.Lease == 0 {
		cfg.Lease = time.Hour
	}
	w := ok(client.NewWorker(cfg, handler))
	ctx, cancel := context.WithCancel(c.t.Context())
	r := &running{c: c, cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(r.ended)
		r.err = run(w, ctx)
	}()
	c.t.Cleanup(func() { await(c.t, r.ended) })
	return r
}

func (r *running) wait() error {
	r.c.t.Helper()
	await(r.c.t, r.ended)
	return r.err
}

func (r *running) stop() {
	r.c.t.Helper()
	r.cancel()
	must(r.c.t, r.wait())
}

// drain stops the worker once the group has finished every job.
func (r *running) drain() {
	r.c.t.Helper()
	r.awaitPending(0)
	r.stop()
}

func (r *running) awaitPending(n int64) {
	c := r.c
	c.t.Helper()
	for stuck := time.After(stuckAfter); c.pending() != n; {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-r.ended:
			c.t.Fatalf("Run has returned: %v", r.err)
		case <-stuck:
			c.t.Fatalf("%d jobs are pending, want %d", c.pending(), n)
		}
	}
}

// oneBatch returns a gateway that makes the worker's first pop lease up to 100 jobs, as it would
// after many short jobs.
func (c *cluster) oneBatch(next func(*request)) string {
	var pops journal
	return c.gateway(func(r *request) {
		if r.is("pop") && pops.add("") == 1 {
			query := r.URL.Query()
			query.Set("batch", "100")
			r.URL.RawQuery = query.Encode()
		}
		next(r)
	})
}

// groupKind is a combination of a group's kind and its queue's ack mode.
type groupKind struct {
	unordered bool
	ackMode   string
}

// forEachKind runs a test on a new cluster for each combination.
func forEachKind(t *testing.T, test func(t *testing.T, c *cluster, kind groupKind)) {
	forKinds(t, []groupKind{{false, "individual"}, {false, "cumulative"}, {true, "individual"}, {true, "cumulative"}}, test)
}

// forEachOrder is forEachKind for a test with one job in each partition, where the ack mode has no effect.
func forEachOrder(t *testing.T, test func(t *testing.T, c *cluster, kind groupKind)) {
	forKinds(t, []groupKind{{false, "individual"}, {true, "individual"}}, test)
}

func forKinds(t *testing.T, kinds []groupKind, test func(t *testing.T, c *cluster, kind groupKind)) {
	t.Parallel()
	for _, kind := range kinds {
		t.Run(fmt.Sprintf("unordered=%t,%s", kind.unordered, kind.ackMode), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.configure(jobs, `{"ackMode":"`+kind.ackMode+`"}`)
			test(t, c, kind)
		})
	}
}
