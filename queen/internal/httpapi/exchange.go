package httpapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/budget"
	"queenmq/queen/internal/registry/rest"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// exchange holds the state of one request and its response.
type exchange struct {
	s              *Server
	w              http.ResponseWriter
	req            *http.Request
	control        *http.ResponseController
	id             string
	names          names
	client         *access.Identity // nil for public routes, and without Config.Access
	caller         admin.Caller
	meter          access.Meter // of the route's quota
	lists          listLimits
	body           []byte               // the complete request body, if the route takes one
	responseMemory queentype.AnswerRoom // response memory reserved in the engine, held until the write ends
	taken          int64                // bytes reserved from the body budget, released when the request ends
	scratch        *scratch             // pooled buffers; only for a push
	unread         bool                 // the engine no longer reads scratch, so it can be reused
	route          string               // the route's path pattern, or "none" if no route matched
	status         int                  // 0 until the header is written
}

// response is a handler's response: either a status and a JSON body, or an http.Handler that writes
// the response itself.
type response struct {
	status  int
	body    []byte
	binary  bool // body is not JSON
	handler http.Handler
	at      time.Time // when the data was computed, for the Age header; zero if it is current
	// undelivered, if set, is called when the client is known not to have received the response: it
	// disconnected first, or the write failed.
	undelivered func()
}

func ok(body []byte) response { return response{status: http.StatusOK, body: body} }

// serve handles one request.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	r = s.proxies.original(r)
	s.metrics.inFlight.Inc()
	x := &exchange{s: s, req: r, control: http.NewResponseController(w), id: requestID(r), route: "none"}
	x.w = &statusWriter{ResponseWriter: w, status: &x.status}
	w.Header().Set("X-Request-Id", x.id)
	if s.closing.Load() {
		w.Header().Set("Connection", "close")
	}
	defer func() {
		x.recovered(recover())
		x.giveBack()
		s.budget.Release(x.taken)
		x.responseMemory.Release()
		s.metrics.inFlight.Dec()
		took := time.Since(began)
		s.metrics.observe(x.route, x.status, took)
		if s.log.Enabled(r.Context(), slog.LevelDebug) {
			s.log.Debug("http request", "method", r.Method, "path", r.URL.EscapedPath(), "status", x.status,
				"took", took, "request_id", x.id, "remote", r.RemoteAddr)
		}
		if x.status == 0 { // the response is incomplete: abort the connection so the client notices
			panic(http.ErrAbortHandler)
		}
	}()
	a, err := x.run()
	if err != nil {
		x.writeProblem(problemOf(err))
		if _, known := rowOf(err); !known && problemOf(err).status == http.StatusInternalServerError {
			s.log.Error("http request failed", "request_id", x.id, "route", x.route, "err", err)
		}
		return
	}
	x.write(a)
}

// run routes and authorizes the request, reads its body and calls the handler.
func (x *exchange) run() (response, error) {
	if x.req.ContentLength != 0 {
		// Set the deadline even if no handler reads the body, because net/http drains it before
		// reusing the connection. net/http clears the deadline at the end of the body.
		_ = x.control.SetReadDeadline(time.Now().Add(x.s.cfg.BodyTimeout)) // httptest recorders have no deadlines
	}
	if path, ok := x.s.registryPath(x.req); ok {
		return x.runRegistry(path)
	}
	if console := x.s.consoleHandler(x.req); console != nil {
		x.route = consolePath
		return response{handler: console}, cmp.Or(x.s.checkBrowser(x.req, &route{safe: true}), x.checkTerm(x.req.Method != http.MethodPost))
	}
	row, n, p := match(x.req.Method, x.req.URL.EscapedPath())
	if p != nil {
		return response{}, x.s.explainNoConsole(x.req, p)
	}
	x.route, x.names = row.path, n
	if err := x.s.checkBrowser(x.req, row); err != nil {
		return response{}, err
	}
	if err := x.authorize(&row.needs); err != nil {
		return response{}, err
	}
	if err := x.checkQuota(row.quota); err != nil {
		return response{}, err
	}
	if row.query == noQuery {
		if err := refuseQuery(x.req.URL.RawQuery); err != nil {
			return response{}, err
		}
	}
	switch row.body {
	case noBody:
		if x.req.ContentLength != 0 {
			return response{}, badRequest("invalid_request", "this request takes no body")
		}
	case optionalBody, optionalLargeBody:
		if x.req.ContentLength == 0 {
			break
		}
		fallthrough
	case smallBody, largeBody, pushedBody:
		max := x.s.cfg.PushBytesMax
		switch row.body {
		case smallBody, optionalBody:
			max = x.s.cfg.BodyBytesMax
		case pushedBody:
			x.memory() // makes readBody use the pooled buffer
		}
		body, err := x.s.readBody(x, max)
		if err != nil {
			return response{}, err
		}
		x.body = body
	}
	if err := x.checkTerm(row.safe); err != nil {
		return response{}, err
	}
	a, err := x.handleMetered(row)
	return a, x.explainUnknown(err)
}

// take reserves n bytes of the body budget until the request ends. It waits up to InFlightWait. A
// request that needs more than the whole budget takes the whole budget.
func (x *exchange) take(n int64) error {
	n = min(n, x.s.cfg.InFlightBytesMax-x.taken)
	_, ok := x.s.budget.TryAcquire(n)
	if ok {
		x.taken += n
		return nil
	}
	ctx, cancel := context.WithTimeout(x.req.Context(), x.s.cfg.InFlightWait)
	defer cancel()
	if _, err := x.s.budget.Acquire(ctx, n); err != nil {
		return queentype.ErrOverloaded
	}
	x.taken += n
	return nil
}

// context returns the context for an engine call that does not long-poll.
func (x *exchange) context() (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(x.req.Context(), x.s.cfg.RequestTimeout, queentype.ErrTimedOut)
}

// pageBuffer starts the JSON of a response whose rows are reserved. Half of that memory is for their
// encoding. A buffer that grew step by step would leave several times as much garbage.
func (x *exchange) pageBuffer(start string) []byte {
	size := budget.Reserved(&x.responseMemory) / 2
	return append(make([]byte, 0, size+size/8), start...)
}

// stepContext is context for a call that works in steps. The timeout applies to each step.
func (x *exchange) stepContext() (context.Context, context.CancelFunc) {
	return delay.WithProgressTimeout(x.req.Context(), x.s.cfg.RequestTimeout, queentype.ErrTimedOut)
}

// jsonBody returns a JSON reader for the request body.
func (x *exchange) jsonBody() (*reader, error) {
	r, err := newReader(x.body, x.s.cfg.JSONDepthMax)
	if err == nil {
		x.lists = listLimits{x: x}
		r.limits = &x.lists
	}
	return r, err
}

// noMembers returns an error unless the body is absent or an empty object.
func (x *exchange) noMembers() error {
	if len(x.body) == 0 {
		return nil
	}
	r, err := x.jsonBody()
	if err == nil {
		err = r.object(func([]byte) error { return unknownName(r) })
	}
	if err == nil {
		err = r.end()
	}
	return err
}

func (x *exchange) write(a response) {
	_ = x.control.SetWriteDeadline(time.Now().Add(x.s.cfg.AnswerTimeout)) // httptest recorders have no deadlines
	defer x.responseMemory.CutWhenWanted(func() { _ = x.control.SetWriteDeadline(time.Unix(1, 0)) })()
	if a.handler != nil {
		a.handler.ServeHTTP(x.w, x.req)
		if x.status == 0 {
			x.status = http.StatusOK
		}
		return
	}
	if a.undelivered != nil && x.req.Context().Err() != nil {
		// The client has already disconnected. This check is only valid before the write:
		// afterwards, a disconnect may come from a client that received the response.
		a.undelivered()
		a.undelivered = nil
	}
	h := x.w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	if !a.at.IsZero() {
		h.Set("Age", strconv.Itoa(int(time.Since(a.at).Seconds())))
	}
	if a.status != http.StatusNoContent {
		h.Set("Content-Type", "application/json")
		if x.route == registryRoute {
			h.Set("Content-Type", rest.ContentType)
		} else if a.binary {
			h.Set("Content-Type", "application/octet-stream")
		}
		h.Set("Content-Length", strconv.Itoa(len(a.body)))
	}
	x.w.WriteHeader(a.status)
	if a.status != http.StatusNoContent && x.req.Method != http.MethodHead {
		err := x.writeJoined(a.body) // an error matters only for undelivered
		if a.undelivered == nil {
			return
		}
		if err == nil {
			err = x.control.Flush()
		}
		if err != nil && !errors.Is(err, http.ErrNotSupported) { // some test writers cannot flush
			a.undelivered()
		}
	}
}

// writeProblem writes an error response: {"error": text, "code": word, "requestId": id}.
func (x *exchange) writeProblem(p *problem) {
	if p.allow != "" {
		x.w.Header().Set("Allow", p.allow)
	}
	if p.status == http.StatusUnauthorized {
		x.w.Header().Add("WWW-Authenticate", `Basic realm="queen", charset="UTF-8"`)
		x.w.Header().Add("WWW-Authenticate", `Bearer realm="queen"`)
	}
	if p.status == http.StatusServiceUnavailable {
		x.w.Header().Set("Retry-After", "1")
	}
	if x.route == registryRoute {
		x.write(registryProblem(p))
		return
	}
	body := api.Error{Message: p.text, Code: p.word, Cause: p.cause, RequestID: x.id, PendingTimer: p.pendingTimer, Items: p.items, Warning: p.warning}
	x.write(response{status: p.status, body: encode(body)})
}

// recovered logs a handler's panic and responds with 500, if the response has not started.
func (x *exchange) recovered(v any) {
	if v == nil || v == http.ErrAbortHandler { //nolint:errorlint // net/http also compares the value directly
		return
	}
	x.s.metrics.panics.Inc()
	x.s.log.Error("http handler panicked", "request_id", x.id, "route", x.route, "panic", v, "stack", string(debug.Stack()))
	if x.status == 0 {
		x.writeProblem(&problem{status: http.StatusInternalServerError, word: "internal", text: "internal error"})
		return
	}
	x.status = 0 // the response has started, so make serve abort the connection
}

// requestID returns the client's X-Request-Id if it is short and has only safe characters.
// Otherwise it generates an id.
func requestID(r *http.Request) string {
	const max = 128
	id := r.Header.Get("X-Request-Id")
	if id == "" || len(id) > max {
		return uuid.NewString()
	}
	for _, c := range []byte(id) {
		switch {
		case c-'a' < 26, c-'A' < 26, c-'0' < 10, c == '-', c == '_', c == '.':
		default:
			return uuid.NewString()
		}
	}
	return id
}

// statusWriter records the response status.
type statusWriter struct {
	http.ResponseWriter
	status *int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	if *w.status == 0 {
		*w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *statusWriter) Write(b []byte) (int, error) {
	if *w.status == 0 {
		*w.status = http.StatusOK
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController reach the connection.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
