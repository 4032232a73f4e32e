package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

func TestASeekListsAllPartitionsUnlessAskedForPages(t *testing.T) {
	s, e := newTestServer(t, Config{})
	_, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "q", Partitions: 2001, Options: queentype.DefaultOptions()})
	must(t, err)
	seek := func(body string, status int) (result api.SeekResult) {
		t.Helper()
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://localhost/api/v1/consumer-groups/g/queues/q/seek", strings.NewReader(body))
		s.Handler().ServeHTTP(w, r)
		if w.Code != status || w.Header().Get("Content-Length") != strconv.Itoa(w.Body.Len()) {
			t.Fatalf("%s: status %d, %v, %.200s", body, w.Code, w.Header(), w.Body)
		}
		must(t, json.Unmarshal(w.Body.Bytes(), &result))
		return result
	}
	for _, partition := range []string{"0", "2000"} {
		must(t, e.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: partition, Value: []byte("1")}})[0].Err)
	}
	planned := seek(`{"toEnd":true,"dryRun":true}`, http.StatusOK)
	all := seek(`{"toEnd":true,"fromPartition":null,"dryRun":null}`, http.StatusOK)
	if planned.Skipped != 2 || all.Skipped != 2 || !slices.Equal(planned.Partitions, all.Partitions) {
		t.Errorf("the dry run skips %d messages, and the seek %d", planned.Skipped, all.Skipped)
	}
	seek(`{"timestamp":"2999-01-01T00:00:00Z"}`, http.StatusBadRequest)
	seek(`{"toEnd":true,"dryRun":"yes"}`, http.StatusBadRequest)
	first := seek(`{"timestamp":"`+time.Now().Add(time.Second).UTC().Format(time.RFC3339Nano)+`","fromPartition":0}`, http.StatusOK)
	last := seek(`{"toEnd":true,"fromPartition":2000}`, http.StatusOK)
	if len(all.Partitions) != 2001 || all.Next != 0 || !all.Success || !slices.Equal(all.Partitions, append(first.Partitions, last.Partitions...)) {
		t.Errorf("%d partitions at once, %d and %d in pages", len(all.Partitions), len(first.Partitions), len(last.Partitions))
	}
	if first.Next != 2000 || first.Timestamp == nil || last.Next != 0 {
		t.Errorf("next is %d and %d, the time %v", first.Next, last.Next, first.Timestamp)
	}
	seek(`{"toEnd":true,"fromPartition":-1}`, http.StatusBadRequest)
	seek(`{"toEnd":true,"fromPartition":0,"partition":"0"}`, http.StatusBadRequest)
	seek(`{"fromPartition":0}`, http.StatusBadRequest)
}
