package httpapi

import (
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/logs"
)

const (
	tunedQueue = `{"queue":"q","mode":"replace","preset":"jobs","task":"t","options":{"dedupWindowSeconds":"2d","retentionSeconds":"7d",` +
		`"leaseTime":60,"delayedProcessing":5,"completedRetentionSeconds":70}}`
	// sdkCreate is the body of queue("q").create() in queen-mq 2.6.0.
	sdkCreate = `{"queue":"q","namespace":null,"task":null,"options":{"leaseTime":300,"retryLimit":3,"priority":0,"delayedProcessing":0,` +
		`"windowBuffer":0,"maxSize":0,"retentionSeconds":0,"completedRetentionSeconds":0,"encryptionEnabled":false}}`
)

func TestConfigureWithoutAModeFollowsTheBrokerAndResetsAreLogged(t *testing.T) {
	t.Parallel()
	e := openEngine(t)
	kept := []string{
		`"task":"t"`, `"ordered":false`, `"retryLimit":24`, `"dedupWindowSeconds":172800`, `"retentionSeconds":604800`,
		`"delayedProcessing":5`, `"completedRetentionSeconds":70`, `"reset":[]`,
	}
	reset := []string{`"ordered":true`, `"retryLimit":3`, `"dedupWindowSeconds":3600`, `"retentionSeconds":0`}
	for _, c := range []struct {
		name     string
		merge    bool
		body     string
		response []string
		log      []string // nil if nothing is logged
	}{
		{"reset", false, `{"queue":"q"}`, reset, []string{"level=WARN", "queue=q", `old="dedupWindowSeconds=2d`, `new="dedupWindowSeconds=1h`, "--http-configure-merge"}},
		{"reset by the SDK", false, sdkCreate, reset, []string{"retentionSeconds=7d", "retentionSeconds=0", "retryLimit=24", "retryLimit=3"}},
		{"replace without a change", false, tunedQueue, kept, nil},
		{"replace with a chosen value", false, strings.Replace(tunedQueue, "60", "300", 1), append(kept, `"leaseTime":300`), nil},
		{"new queue", false, strings.Replace(sdkCreate, `"q"`, `"new"`, 1), append(reset, `"created":true`), nil},
		{"merge", true, `{"queue":"q","mode":null}`, append(kept, `"leaseTime":60`), nil},
		{"merge of a default value", true, `{"queue":"q","options":{"leaseTime":300,"priority":0}}`, append(kept, `"leaseTime":300`), nil},
		{"merge by the SDK", true, sdkCreate, append(kept, `"leaseTime":60`, "run: queen queue set q retentionSeconds=0 leaseTime=5m retryLimit=3"), nil},
		{"merge of an SDK user's value", true, strings.Replace(sdkCreate, "300", "20", 1), append(kept, `"leaseTime":20`), nil},
		{"explicit merge of the SDK's defaults", true, `{"mode":"merge",` + sdkCreate[1:], []string{`"ordered":false`, `"retryLimit":3`}, nil},
		{"explicit reset", true, `{"queue":"q","mode":"replace"}`, reset, []string{"retryLimit=24", `send the mode merge"`}},
	} {
		var log logs.Buffer
		s := serverOn(e, Config{ConfigureMerge: c.merge})
		if w := do(s, http.MethodPost, "/api/v1/configure", tunedQueue); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		s.log = slog.New(slog.NewTextHandler(&log, nil))
		response := do(s, http.MethodPost, "/api/v1/configure", c.body).Body.String()
		for _, want := range c.response {
			if !strings.Contains(response, want) {
				t.Errorf("%s: the response lacks %s: %s", c.name, want, response)
			}
		}
		for _, want := range c.log {
			if !strings.Contains(log.String(), want) {
				t.Errorf("%s: the log lacks %s: %s", c.name, want, &log)
			}
		}
		if c.log == nil && log.String() != "" {
			t.Errorf("%s: logged %s", c.name, &log)
		}
	}
}

func TestResetsCannotFloodTheLog(t *testing.T) {
	t.Parallel()
	var l resetLog
	now := time.Now()
	lines := func(queue func(int) string) (n int) {
		for i := range 1000 {
			_, admitted := l.admit(now, loggedReset{queue: queue(i)})
			if admitted {
				n++
			}
		}
		return n
	}
	if n := lines(func(int) string { return "loop" }); n != 1 {
		t.Errorf("a repeated reset has %d lines, want 1", n)
	}
	if n := lines(strconv.Itoa); n != resetLogLinesMax-1 {
		t.Errorf("other resets have %d lines, want %d", n, resetLogLinesMax-1)
	}
	suppressed, admitted := l.admit(now.Add(resetLogPeriod), loggedReset{queue: "loop"})
	if want := 1000 - (resetLogLinesMax - 1); !admitted || suppressed != want {
		t.Errorf("in the next period: admitted is %v with %d suppressed, want %d", admitted, suppressed, want)
	}
}
