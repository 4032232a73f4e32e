package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/api"
)

// do sends one request through the handler.
func do(s *Server, method, target, body string, header ...string) *httptest.ResponseRecorder {
	var r *http.Request
	if body == "" {
		r = httptest.NewRequest(method, target, nil)
	} else {
		r = httptest.NewRequest(method, target, strings.NewReader(body))
	}
	r.Header.Set("X-Request-Id", "r")
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	return w
}

// TestGoldenExchanges replays testdata/*.http. An exchange consists of these lines:
//
//	> METHOD target
//	> request body
//	< status
//	< Name: value of a header to compare
//	< response body
//
// A body may span several lines, which are joined without line breaks. All other lines are
// comments. The expected responses follow the API contract and are not recorded from the server.
// Each file runs on a new database. See normalizer for how ids and times are written.
func TestGoldenExchanges(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.http")
	if err != nil || len(files) == 0 {
		t.Fatalf("no exchanges: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".http"), func(t *testing.T) {
			t.Parallel()
			replay(t, file)
		})
	}
}

// replay checks the exchanges of a file on a new database.
func replay(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	must(t, err)
	e := openEngine(t)
	cfg := withKafka(t, e.Engine, Config{})
	if name := filepath.Base(file); name == "access.http" || name == "quotas.http" {
		cfg.Access = accesstest.Open(t, access.Config{DB: e.db})
	}
	n := newNormalizer(e.Cluster().ID)
	s := serverOn(e, cfg)
	for _, x := range parseExchanges(t, string(text)) {
		w := do(s, x.method, n.request(x.target), n.request(x.body))
		if w.Code != x.status {
			t.Errorf("line %d: %s %s: status %d, want %d: %s", x.line, x.method, x.target, w.Code, x.status, w.Body)
			continue
		}
		for name, want := range x.header {
			if got := w.Header().Get(name); got != want {
				t.Errorf("line %d: %s: %q, want %q", x.line, name, got, want)
			}
		}
		if got := n.response(w.Body.String(), x.want); got != x.want {
			t.Errorf("line %d: %s %s\n got %s\nwant %s", x.line, x.method, x.target, got, x.want)
		}
	}
}

// Nothing else ties the responses that are written by hand to their structs.
func TestHandWrittenResponsesFitTheirStructs(t *testing.T) {
	t.Parallel()
	for prefix, v := range map[string]any{
		"GET /api/v1/dlq?": &api.DeadLetterList{}, "GET /api/v1/messages?": &api.MessagePage{}, "GET /api/v1/messages/": &api.Message{},
		"POST /api/v1/push": &[]api.PushResult{}, "POST /api/v1/ack": &[]api.AckResult{},
		"GET /api/v1/pop": &struct {
			api.Batch
			Autopilot any
		}{},
	} {
		checked := 0
		for _, x := range goldenExchanges(t) {
			if x.status > 201 || !strings.HasPrefix(x.method+" "+x.target, prefix) {
				continue
			}
			checked++
			d := json.NewDecoder(strings.NewReader(x.want))
			d.DisallowUnknownFields()
			if err := d.Decode(v); err != nil {
				t.Errorf("%s: %v", x.target, err)
			}
		}
		if checked == 0 {
			t.Errorf("no golden exchange for %s", prefix)
		}
	}
}

type goldenExchange struct {
	line                 int
	method, target, body string
	status               int
	header               map[string]string
	want                 string
}

func parseExchanges(t testing.TB, text string) []goldenExchange {
	t.Helper()
	var all []goldenExchange
	asking := false
	for n, line := range strings.Split(text, "\n") {
		switch {
		case strings.HasPrefix(line, "> "):
			rest := line[2:]
			if !asking {
				method, target, found := strings.Cut(rest, " ")
				if !found {
					t.Fatalf("line %d: no target", n+1)
				}
				all = append(all, goldenExchange{line: n + 1, method: method, target: target, header: map[string]string{}})
				asking = true
				continue
			}
			all[len(all)-1].body += rest
		case strings.HasPrefix(line, "< "):
			rest := line[2:]
			x := &all[len(all)-1]
			name, value, isHeader := strings.Cut(rest, ": ")
			switch {
			case asking:
				asking = false
				if _, err := scan(rest, &x.status); err != nil {
					t.Fatalf("line %d: %v", n+1, err)
				}
			case isHeader && x.want == "" && !strings.ContainsAny(name, `{["# `):
				x.header[name] = value
			default:
				x.want += rest
			}
		}
	}
	return all
}

// valid reports whether a response is JSON according to this package's reader.
func valid(b []byte) bool { return len(bytes.TrimSpace(b)) > 0 && isJSON(b, 1000) }

func scan(s string, n *int) (int, error) { return fmt.Sscan(s, n) }
