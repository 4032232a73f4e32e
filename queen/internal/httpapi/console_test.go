package httpapi

import (
	"net/http"
	"strings"
	"testing"
)

func TestOnlyABrowserIsLedToTheConsole(t *testing.T) {
	t.Parallel()
	const page, noRoute = "text/html,*/*;q=0.8", "no such route"
	on := Config{Console: http.NotFoundHandler()}
	prefixed := Config{Console: on.Console, PathPrefix: "/queen"}
	for _, c := range []struct {
		cfg                  Config
		method, path, accept string
		status               int
		want                 string // in the Location header or the body
	}{
		{on, "GET", "/", page, 302, "/console/"},
		{prefixed, "GET", "/", page, 302, "/queen/console/"},
		{prefixed, "GET", "/queen", page, 302, "/queen/console/"},
		{prefixed, "GET", "/queen/", page, 302, "/queen/console/"},
		{on, "GET", "/", "*/*", 404, noRoute},
		{on, "GET", "/", "application/json", 404, noRoute},
		{on, "POST", "/", page, 404, noRoute},
		{on, "GET", "/absent", page, 404, noRoute},
		{Config{}, "GET", "/", page, 404, "console is turned off"},
		{Config{}, "GET", "/console/topics", page, 404, "console is turned off"},
		{Config{}, "GET", "/", "*/*", 404, noRoute},
	} {
		w := do(serverOn(noEngine{}, c.cfg), c.method, c.path, "", "Accept", c.accept)
		if got := w.Header().Get("Location") + w.Body.String(); w.Code != c.status || !strings.Contains(got, c.want) ||
			c.status == 404 && !strings.Contains(got, `"no_such_route"`) {
			t.Errorf("%s %s accepting %s: %d %s, want %d %s", c.method, c.path, c.accept, w.Code, got, c.status, c.want)
		}
	}
}
