//go:build long

package httpapi

import (
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Handlers recognize every documented parameter and reject undocumented ones.
func TestOpenAPIParametersAreThoseRead(t *testing.T) {
	t.Parallel()
	d := readDocument(t)
	s, _ := newTestServer(t, Config{})
	refused := func(r route, name string) bool {
		body := ""
		if r.body != noBody {
			body = "{}"
		}
		w := do(s, r.method, concrete(r.path)+"?"+name+"=~", body)
		return w.Code == 400 && strings.Contains(w.Body.String(), `"code":"unknown_parameter"`)
	}
	for _, r := range routes {
		described := d.parameters(d.operation(r.method, r.path), "query")
		for name := range described {
			if r.query != ownQuery || refused(r, name) {
				t.Errorf("%s %s?%s is described and not read", r.method, r.path, name)
			}
		}
		if r.query != anyQuery && !refused(r, "nosuch") {
			t.Errorf("%s %s?nosuch is not refused", r.method, r.path)
		}
	}
}

// Every golden response and every accepted golden request matches the OpenAPI document. Every route
// has a golden exchange.
func TestGoldenExchangesFitOpenAPI(t *testing.T) {
	t.Parallel()
	d := readDocument(t)
	taken := map[string]bool{
		// No golden exchange: the Prometheus library generates the text, which lists every metric.
		"GET /metrics": true, "GET /metrics/prometheus": true,
		// No golden exchange: every test in this file reads it.
		"GET /api/v1/openapi.json": true,
	}
	files, err := filepath.Glob("testdata/*.http")
	if err != nil || len(files) == 0 {
		t.Fatalf("no exchanges: %v", err)
	}
	for _, file := range files {
		golden, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range parseExchanges(t, string(golden)) {
			u, err := url.Parse(x.target)
			if err != nil {
				t.Fatal(err)
			}
			row, _, p := match(x.method, u.EscapedPath())
			if p != nil {
				continue // rejected before routing
			}
			op := d.operation(row.method, row.path)
			w := httptest.NewRecorder()
			w.Code = x.status
			w.Body.WriteString(x.want)
			if err := d.checkAnswer(op, w); err != nil {
				t.Errorf("%s:%d: the answer: %v", file, x.line, err)
			}
			if x.status >= 300 {
				continue
			}
			taken[row.method+" "+row.path] = true
			refused := strings.Contains(x.want, `"status":"error"`) // one of its items was rejected
			if row.body != noBody && x.body != "" && !refused {
				if err := d.checkBody(d.at(op, "requestBody", "content"), x.body); err != nil {
					t.Errorf("%s:%d: the request: %v", file, x.line, err)
				}
			}
			for name, v := range u.Query() {
				if p := d.parameters(op, "query")[name]; row.query == ownQuery {
					if err := d.checkParameter(p, v[0]); err != nil {
						t.Errorf("%s:%d: ?%s: %v", file, x.line, name, err)
					}
				}
			}
		}
	}
	for _, r := range routes {
		if !taken[r.method+" "+r.path] {
			t.Errorf("%s %s has no golden exchange that succeeds: add one to testdata/*.http", r.method, r.path)
		}
	}
}
