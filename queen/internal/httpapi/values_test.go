package httpapi

import (
	"bytes"
	"compress/gzip"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"
)

// wantResponse checks that the response to "METHOD path" contains each of want.
func wantResponse(t *testing.T, s *Server, request, body string, want ...string) (got string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	got = do(s, method, "/api/v1/"+path, body).Body.String()
	for _, w := range want {
		if !strings.Contains(got, w) {
			t.Errorf("%s %q: got %s, want %s", request, body, got, w)
		}
	}
	return got
}

// leaseField returns the field leaseId of a pop's response, with its comma.
func leaseField(popped string) string {
	return regexp.MustCompile(`"leaseId":".*?",`).FindString(popped)
}

func TestIntegersAreTheirDecimalText(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	const id = "123456789012345678901234567890"
	wantResponse(t, s, "POST push", item(`"payload":1,"transactionId":`+id+`,"partition":0,"key":-12`), `"transaction_id":"`+id+`"`, `"partition":"0"`)
	wantResponse(t, s, "POST push", item(`"payload":1,"transactionId":"`+id+`","partition":"0"`), "duplicate")
	wantResponse(t, s, "POST push", item(`"payload":1,"transactionId":1e3`), "exponent")
	wantResponse(t, s, "POST fetch", `{"entries":[{"queue":"q","partition":0,"offset":0}]}`, `"key":"-12"`)
	lease := leaseField(wantResponse(t, s, "POST pop/queue/q", "", id))
	wantResponse(t, s, "POST ack", `{`+lease+`"transactionId":`+id+`,"partitionId":1,"status":"completed"}`, `"success":true`)
	wantResponse(t, s, "POST consumer-groups/g/queues/q/seek", `{"offset":0,"partition":0}`, `"partition":"0"`)
	wantResponse(t, s, "POST timers", `[{"op":"schedule","queue":"q","timerKey":7,"txn":8,"partition":0,"delayMs":1,"data":1}]`, `"timerKey":"7","txn":"8"`)
	wantResponse(t, s, "POST kv", kvOf(`"op":"put","ns":"n","key":5,"value":1,"forever":true`), `"key":"5"`)
}

func TestDurationsAndSizesTakeUnits(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	wantResponse(t, s, "POST configure", `{"queue":"q","options":{"retentionSeconds":"7d","retentionBytes":"1GB","retryDelay":"2s","maxMessageBytes":"2MiB","dedupWindowSeconds":"1d","leaseTime":"1m"}}`,
		`"retentionSeconds":604800,`, `"retentionBytes":1000000000,`, `"retryDelay":2000,`, `"maxMessageBytes":2097152,`, `"dedupWindowSeconds":86400,`, `"leaseTime":60,`)
	wantResponse(t, s, "POST configure", `{"queue":"q","options":{"retentionSeconds":"500ms"}}`, "options.retentionSeconds: ", "multiple of 1s")
	wantResponse(t, s, "POST configure", `{"queue":"q","options":{"retentionSeconds":"-1d"}}`, "but is -86400")
	wantResponse(t, s, "POST configure", `{"queue":"q","options":{"retentionBytes":"1G"}}`, "1GB or 1GiB")
	wantResponse(t, s, "PUT kv/n/k", `{"value":1,"ttlSeconds":"7d"}`, `"applied":true`)
	wantResponse(t, s, "POST push", item(`"payload":1`), "queued")
	wantResponse(t, s, "POST pop/queue/q?wait=true&timeout=2s&leaseSeconds=5m", "", `"data":1`)
	if e.lastPop.Wait != 2*time.Second || e.lastPop.Lease != 5*time.Minute || e.lastKV[0].TTLSeconds != 604800 {
		t.Errorf("pop %+v, key-value operations %+v", e.lastPop, e.lastKV)
	}
}

func TestKeywordsIgnoreCase(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	wantResponse(t, s, "POST configure", `{"queue":"q","mode":"MERGE","options":{"ackMode":"Cumulative","dedupSource":"HEADER:Id"}}`, `"cumulative"`, `"header:Id"`)
	wantResponse(t, s, "POST transaction", `{"operations":[{"type":"PUSH","queue":"q","payload":1,"transactionId":"a"}]}`, `"success":true`)
	wantResponse(t, s, "GET messages?queue=q&status=PENDING", "", `"data":1`)
	wantResponse(t, s, "POST pop/queue/q?consumerGroup=g&autoAck=True&subscriptionMode=ALL", "", `"leaseId":null`)
	lease := leaseField(wantResponse(t, s, "POST pop/queue/q?autoAck=False", "", `"leaseId":"`))
	wantResponse(t, s, "POST ack", `{`+lease+`"transactionId":"a","partitionId":"1","status":"COMPLETED"}`, `"success":true`)
	wantResponse(t, s, "POST kv", kvOf(`"op":"PUTIFABSENT","ns":"n","key":"k","value":1,"forever":true`), `"op":"putIfAbsent"`)
	wantResponse(t, s, "POST timers", `[{"op":"Cancel","queue":"q","timerKey":"k"}]`, "absent")
}

func TestBodiesMayStartWithABOM(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	body := item(`"payload":1,"transactionId":"é"`)
	wide := []byte("\xff\xfe")
	for _, r := range body {
		wide = append(wide, byte(r), 0)
	}
	wantResponse(t, s, "POST push", body, "queued")
	wantResponse(t, s, "POST push", "\ufeff"+body+"\r\n", "duplicate")
	wantResponse(t, s, "POST push", string(wide), "duplicate")
	wantResponse(t, s, "POST push", string(wide)+"x", "invalid UTF-16")
}

func TestGzipBodiesAreLimitedAfterDecompression(t *testing.T) {
	t.Parallel()
	const limit = 100_000
	s, e := newTestServer(t, Config{PushBytesMax: limit})
	compress := func(text string) string {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, _ = w.Write([]byte(text))
		_ = w.Close()
		return b.String()
	}
	plain := item(`"payload":1`)
	full := plain + strings.Repeat(" ", limit-len(plain))
	small := compress(plain)
	for name, tc := range map[string]struct{ body, want string }{
		"at the limit":      {compress(full), "queued"},
		"over the limit":    {compress(full + " "), "body_too_large"},
		"endless and empty": {small + strings.Repeat(compress(""), limit/10), "body_too_large"},
		"truncated":         {small[:len(small)-1], "not valid gzip"},
		"wrong checksum":    {small[:len(small)-8] + "12345678", "not valid gzip"},
		"not compressed":    {plain, "not valid gzip"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/api/v1/push", strings.NewReader(tc.body))
		r.Header.Set("Content-Encoding", "GZIP")
		r.ContentLength = -1
		s.Handler().ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), tc.want) {
			t.Fatalf("%s: got %s, want %s", name, w.Body, tc.want)
		}
	}
	if stored := e.stored(t)["q"]; stored != 1 || s.budget.Held() != 0 {
		t.Errorf("%d messages stored and %d bytes of the budget held, want 1 and none", stored, s.budget.Held())
	}
}
