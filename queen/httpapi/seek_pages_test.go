package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"queenmq/queen"
	"queenmq/queen/api"
)

func TestASeekListsAllPartitionsUnlessAskedForPages(t *testing.T) {
	s, e := newTestServer(t, Config{})
	_, err := e.CreateQueue(t.Context(), queen.NewQueue{Name: "q", Partitions: 2001, Options: queen.DefaultOptions()})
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
	all := seek(`{"toEnd":true,"fromPartition":null}`, http.StatusOK)
	first := seek(`{"timestamp":"-1h","fromPartition":0}`, http.StatusOK)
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
