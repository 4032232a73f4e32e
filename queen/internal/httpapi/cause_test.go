package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"queenmq/queen/internal/httpauth"
)

func TestOnlyADenialThatNoACLCanLiftAsksForALogin(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	for method, want := range map[string]bool{http.MethodDelete: true, http.MethodGet: false} {
		path := "/api/v1/users"
		if method == http.MethodDelete {
			path += "/ann"
		}
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(httpauth.RestrictAnonymous(t.Context()), method, path, nil))
		if got := strings.Contains(w.Body.String(), `"cause":"login_required"`); w.Code != http.StatusForbidden || got != want {
			t.Errorf("%s: status %d and %s, want 403 and a cause: %t", method, w.Code, w.Body, want)
		}
	}
}
