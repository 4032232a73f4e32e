package httpapi

import (
	"strings"
	"testing"
)

func TestTimerWithAStoredIDGetsAWarning(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"a"}]}`, 201)
	const timers = `[{"op":"schedule","queue":"q","timerKey":"k","txn":"a","data":1,"delayMs":60000}]`
	for _, request := range []string{`POST timers {"operations":` + timers + `}`, `POST transaction {"timers":` + timers + `}`} {
		if got := s.send("", request, 200); !strings.Contains(got, `"warning":"duplicate"`) {
			t.Errorf("%s: %s, want a warning", request, got)
		}
	}
}

func TestTimerTakesAKeyAndHeadersAsAPushDoes(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	const op = `[{"op":"schedule","queue":"q","timerKey":"k","deliverAt":"2099-01-02T03:04:05Z",`
	wantResponse(t, s, "POST timers", op+`"key":7,"headers":{"b":1,"a":null},"data":1}]`, `"deliverAt":"2099-01-02T03:04:05.000Z"`)
	wantResponse(t, s, "GET timers/q/k", "", `"payload":"MQ==","key":"7","headers":[{"key":"b","value":"1"},{"key":"a","value":null}]`)
	wantResponse(t, s, "POST transaction", `{"timers":`+op+`"keyBase64":"/w==","tombstone":true}]}`, "rescheduled")
	wantResponse(t, s, "GET timers/q/k", "", `"payload":"","tombstone":true,"keyBase64":"/w==","encrypted"`)
}

func TestTimerTakesItsIDAsAPushDoes(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	const op = `[{"op":"schedule","queue":"q","timerKey":"k","deliverAt":"2099-01-02","data":1,`
	wantResponse(t, s, "POST timers", op+`"transactionId":"a"}]`, `"txn":"a"`)
	wantResponse(t, s, "POST transaction", `{"timers":`+op+`"transactionId":7}]}`, "rescheduled")
	wantResponse(t, s, "GET timers/q/k", "", `"txn":"7"`)
	wantResponse(t, s, "POST timers", `[{"op":"cancel","queue":"q","timerKey":"k","transactionId":7}]`, "cancelled")
}
