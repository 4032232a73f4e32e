package client_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// A request without a cursor would select the jobs again, including those that have failed meanwhile.
func TestABulkActionRepeatsALostStepWithItsCursor(t *testing.T) {
	t.Parallel()
	responses := []string{`{"changed":0,"matched":3,"next":"a"}`, "", `{"changed":2,"next":"b"}`, `{"changed":0,"skipped":1}`}
	requests := make(chan string, len(responses))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		response := responses[len(requests)]
		requests <- string(body)
		if response == "" {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, response)
	}))
	defer server.Close()
	c := ok(client.New(client.Config{URL: server.URL}))
	defer c.Close()
	var shown string
	got := ok(c.CancelJobs(t.Context(), api.JobsRequest{Queue: "q", Filter: api.Filter{Error: new("x")}}, func(done, total int) { shown += fmt.Sprint(done, total) }))
	want(t, "2 1, 2 3", fmt.Sprintf("%d %d, %s", got.Changed, got.Skipped, shown))
	for _, field := range []string{`"dryRun":true`, `"cursor":"a"`, `"cursor":"a"`, `"cursor":"b"`} {
		want(t, `{"error":"x",`+field+`}`, <-requests)
	}
}
