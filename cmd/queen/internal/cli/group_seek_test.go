package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSeekUsesPagesIfTheBrokerHasThem(t *testing.T) {
	const a, b = `{"partition":"a","partitionId":"1","number":0,"offset":3}`, `{"partition":"b","partitionId":"2","number":7,"offset":4}`
	const head = `{"success":true,"consumerGroup":"g","queue":"q",`
	const all = head + `"partitions":[` + a + `,` + b + `]}`
	for name, responses := range map[string]map[string]string{
		"pages": {
			`{"timestamp":"-1h","fromPartition":0}`:                      head + `"next":7,"timestamp":"2026-01-02T03:04:05.678Z","partitions":[` + a + `]}`,
			`{"timestamp":"2026-01-02T03:04:05.678Z","fromPartition":7}`: head + `"partitions":[` + b + `]}`,
		},
		"0.3.0": {`{"timestamp":"-1h"}`: all},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			response, known := responses[strings.TrimSpace(string(body))]
			if !known {
				w.WriteHeader(http.StatusBadRequest)
				response = `{"error":"fromPartition: is not known","code":"unknown_field"}`
			}
			_, _ = io.WriteString(w, response)
		}))
		code, stdout, stderr := runQueen("group", "seek", "g", "q", "--to-time=-1h", "--url", server.URL)
		server.Close()
		if got := strings.Join(strings.Fields(stdout), ""); code != 0 || got != all {
			t.Errorf("%s: exit %d, %s %s", name, code, stdout, stderr)
		}
	}
}
