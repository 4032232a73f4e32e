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
	const at = `"timestamp":"2026-01-02T03:04:05.678Z"`
	first, last := head+`"skipped":1,"gone":1,"next":7,`+at+`,"partitions":[`+a+`]}`, head+`"skipped":2,"gone":0,"partitions":[`+b+`]}`
	responses := map[string]string{
		`{"timestamp":"-1h","fromPartition":0,"dryRun":true}`: first,
		`{` + at + `,"fromPartition":7,"dryRun":true}`:        last,
		`{` + at + `,"fromPartition":0}`:                      first,
		`{` + at + `,"fromPartition":7}`:                      last,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, responses[strings.TrimSpace(string(body))])
	}))
	defer server.Close()
	code, stdout, stderr := runQueen("group", "seek", "g", "q", "--to-time=-1h", "--url", server.URL)
	if got := strings.Join(strings.Fields(stdout), ""); code != 0 || got != head+`"skipped":3,"gone":1,"partitions":[`+a+`,`+b+`]}` ||
		!strings.Contains(stderr, "in 1 of 2 partitions") || !strings.Contains(stderr, "skips: 3") {
		t.Errorf("exit %d, %s %s", code, stdout, stderr)
	}
}
