package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestOpenConnectionsAreCounted(t *testing.T) {
	t.Parallel()
	s := New(Config{Registry: prometheus.NewRegistry()}, noEngine{}, noEngine{})
	for _, state := range []http.ConnState{http.StateNew, http.StateActive, http.StateIdle, http.StateNew, http.StateActive, http.StateClosed} {
		s.http.ConnState(nil, state)
	}
	page := httptest.NewRecorder()
	s.metrics.exposed.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
	if !strings.Contains(page.Body.String(), "\nqueen_http_connections 1\n") {
		t.Errorf("want one connection in:\n%s", page.Body)
	}
}
