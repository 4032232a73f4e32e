package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
)

func TestStatusOfABrokerThatIsNotReady(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/status" {
			fmt.Fprint(w, `{"version":"1.2","uptimeSeconds":90,"brokerId":1,"brokers":[{"id":1,"kafka":{"host":"::1","port":9092}}]}`)
			return
		}
		http.Error(w, `{"error":"database unavailable","code":"unavailable"}`, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	for format, want := range map[string]string{"table": "[::1]:9092 (this broker: version 1.2, up 1m30s)", "json": `"ready":false,"totals":null`} {
		code, out, log := runQueen("status", "--url", server.URL, "-o", format)
		if code != command.ExitRetry || !strings.Contains(out, want) || !strings.Contains(log, "not ready: database unavailable; run queen doctor") {
			t.Errorf("%s: code %d, stdout %s, stderr %s", format, code, out, log)
		}
	}
}

func TestStatusShowsWhySinksWaitAsPlainText(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"waitingSinks":[{"warning":"no column \u001b[2J"},{},{},{},{},{},{}]}`)
	}))
	defer server.Close()
	code, out, log := runQueen("status", "--url", server.URL, "-o", "table")
	if code != 0 || !strings.Contains(out, "no column") || strings.Contains(out, "\x1b") || !strings.Contains(out, "further sinks that wait: 2") {
		t.Errorf("code %d, stdout %q, stderr %s", code, out, log)
	}
}
