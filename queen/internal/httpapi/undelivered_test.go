package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"queenmq/queen/queentype"
)

// failingWriter simulates a connection that breaks while the response is written.
type failingWriter struct{ *httptest.ResponseRecorder }

func (w failingWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

// leavingClient ends the request after the engine has leased the messages.
type leavingClient struct {
	localEngine
	leave func()
}

func (e leavingClient) Pop(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	defer e.leave()
	return e.localEngine.Pop(ctx, r)
}

// A pop releases its lease only if the response could not be delivered. A client that disconnects
// right after receiving the response keeps its lease.
func TestPopGivesBackWhatCannotBeDelivered(t *testing.T) {
	t.Parallel()
	e := openEngine(t)
	f := func(want int, leave bool, wrap func(*httptest.ResponseRecorder) http.ResponseWriter) {
		t.Helper()
		e.deleteQueues(t)
		e.released = nil
		s := serverOn(e, Config{})
		push(t, s, `{"items":[{"queue":"q","payload":1}]}`)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if leave {
			s.router = leavingClient{e, cancel}
		}
		r := httptest.NewRequestWithContext(ctx, "GET", "/api/v1/pop/queue/q", nil)
		s.Handler().ServeHTTP(wrap(httptest.NewRecorder()), r)
		if len(e.released) != want {
			t.Errorf("left %v: released %v, want %d", leave, e.released, want)
		}
	}
	plain := func(w *httptest.ResponseRecorder) http.ResponseWriter { return w }
	broken := func(w *httptest.ResponseRecorder) http.ResponseWriter { return failingWriter{w} }
	f(0, false, plain)
	f(1, true, plain)
	f(1, false, broken)
	f(1, true, broken)
}
