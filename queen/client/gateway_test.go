package client_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/queen/client"
	"queenmq/queen/internal/httpapi"
	"queenmq/store"
	"queenmq/store/storetest"
)

// request is a request that a gateway has received.
type request struct {
	*http.Request
	w      http.ResponseWriter
	body   string
	broker http.Handler
}

// is reports whether the request's route starts with the given segment, such as "ack".
func (r *request) is(route string) bool { return strings.HasPrefix(r.URL.Path, "/api/v1/"+route) }

// hasAcks is true for an ack, and for a pop that carries some.
func (r *request) hasAcks() bool { return strings.Contains(r.body, `"acknowledgments":[{`) }

func (r *request) serveTo(w http.ResponseWriter) {
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader(r.body)), int64(len(r.body))
	r.broker.ServeHTTP(w, r.Request)
}

// pass lets the broker answer.
func (r *request) pass() { r.serveTo(r.w) }

// drop closes the connection before the broker sees the request.
func (r *request) drop() { panic(http.ErrAbortHandler) }

// loseResponse closes the connection after the broker has served the request.
func (r *request) loseResponse() {
	r.serveTo(httptest.NewRecorder())
	r.drop()
}

func (r *request) respond(status int, body string) {
	r.w.WriteHeader(status)
	_, _ = io.WriteString(r.w, body)
}

// cluster is a real broker, with a client that reaches it directly.
type cluster struct {
	*client.Client
	t      *testing.T
	url    string
	db     *store.DB
	broker http.Handler
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	db := storetest.Isolated(t)
	c := &cluster{t: t, db: db, broker: newServer(t, db, httpapi.Config{}).Handler()}
	c.url = c.gateway((*request).pass)
	c.Client = connect(t, client.Config{URL: c.url})
	return c
}

// gateway returns another URL of the broker, at which handle decides the fate of each request.
func (c *cluster) gateway(handle func(*request)) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body bytes.Buffer
		if _, err := body.ReadFrom(r.Body); err == nil {
			handle(&request{Request: r, w: w, body: body.String(), broker: c.broker})
		}
	}))
	c.t.Cleanup(s.Close)
	return s.URL
}

// once returns a gateway that applies fault to the first matching request. The test fails if there is none.
func (c *cluster) once(match func(*request) bool, fault func(*request)) string {
	var done atomic.Bool
	c.t.Cleanup(func() {
		if !done.Load() {
			c.t.Error("no request met the fault")
		}
	})
	return c.gateway(func(r *request) {
		if match(r) && done.CompareAndSwap(false, true) {
			fault(r)
		} else {
			r.pass()
		}
	})
}

func route(name string) func(*request) bool { return func(r *request) bool { return r.is(name) } }

// refusingURL returns a URL on loopback at which every connection is closed.
func (c *cluster) refusingURL() string { return c.gateway((*request).drop) }

// journal is a list that goroutines append to.
type journal struct {
	mu    sync.Mutex
	lines []string
}

// add returns the new length.
func (j *journal) add(line string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
	return len(j.lines)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, " ")
}
