package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSeekUsesPages(t *testing.T) {
	const a, b = `{"partition":"a","partitionId":"1","number":0,"offset":3}`, `{"partition":"b","partitionId":"2","number":7,"offset":4}`
	const head = `{"success":true,"consumerGroup":"g","queue":"q",`
	responses := map[string]string{
		`{"timestamp":"-1h","fromPartition":0}`:                      head + `"next":7,"timestamp":"2026-01-02T03:04:05.678Z","partitions":[` + a + `]}`,
		`{"timestamp":"2026-01-02T03:04:05.678Z","fromPartition":7}`: head + `"partitions":[` + b + `]}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, responses[strings.TrimSpace(string(body))])
	}))
	defer server.Close()
	code, stdout, stderr := runQueen("group", "seek", "g", "q", "--to-time=-1h", "--url", server.URL)
	if got := strings.Join(strings.Fields(stdout), ""); code != 0 || got != head+`"partitions":[`+a+`,`+b+`]}` {
		t.Errorf("exit %d, %s %s", code, stdout, stderr)
	}
}
