package httpapi

import (
	"regexp"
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

func TestRepeatingTimerShowsItsNextTimes(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	const op = `[{"op":"schedule","queue":"q","timerKey":"k","data":1,"cron":"0 9 29 2 *","timeZone":"Asia/Tokyo"}]`
	want := regexp.MustCompile(`"repeat":{"cron":"0 9 29 2 \*","timeZone":"Asia/Tokyo","next":\[("\d+-02-29T00:00:00.000Z",?){5}]}`)
	for _, request := range []string{`POST timers ` + op, `POST transaction {"timers":` + op + `}`, "GET timers/q/k", "GET timers/q"} {
		if got := s.send("", request, 200); !want.MatchString(got) {
			t.Errorf("%s: %s", request, got)
		}
	}
}

func TestBadRepetitionIsRefusedWithTheCause(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	for fields, want := range map[string]string{
		`"cron":""`: "cron: is empty", `"cron":null`: "cron:", `"cron":"0 0 30 2 *"`: "matches no date", `"cron":"@daily","timeZone":""`: "timeZone: is empty",
		`"cron":"@daily","timeZone":"Local"`: "is unknown", `"cron":"@daily","every":"1h"`: "only one of", `"every":"1h","delayMs":0`: "only one of",
		`"delayMs":5,"timeZone":"UTC"`: "only to cron", `"every":60`: "with a unit", `"every":"60"`: "every:", `"every":"0s"`: "at least 1s",
		`"every":"999ms"`: "from 1s", `"every":"-1h"`: "every", `"every":"40000d"`: "100 years", `"every":"9999999999d"`: "every:", `"every":""`: "every:",
		`"everyMs":5000`: "repeat a timer with", `"cron":"@daily","timezone":"UTC"`: "with timeZone",
	} {
		if got := s.send("", `POST timers [{"op":"schedule","queue":"q","timerKey":"k","data":1,`+fields+`}]`, 400); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", fields, got, want)
		}
	}
}

func TestJobThatWaitsAsATimerIsPointedTo(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST timers [{"op":"schedule","queue":"q","timerKey":"a b","txn":"job-1","data":1,"deliverAt":"2099-01-02"}]`, 200)
	want := func(request string, status int, text string) {
		t.Helper()
		if got := s.send("", request, status); !strings.Contains(got, text) {
			t.Errorf("%s: %s, want %q", request, got, text)
		}
	}
	const pointer = "a timer will push it at 2099-01-02T00:00:00Z (to see it, run: queen timer show q 'a b'; to stop it for all groups, run: queen timer cancel q 'a b')"
	want("GET jobs/q/job-1", 404, pointer) // the queue does not exist yet
	want("GET jobs/q/job-1", 404, "only_timers")
	want("GET jobs/q/job-1", 404, `"pendingTimer":true`)
	s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"job-2"}]}`, 201)
	want("GET jobs/q/job-1", 404, pointer)
	want("GET jobs/q/a%20b", 404, pointer)
	want("GET jobs/q/job-1?consumerGroup=later", 404, pointer)
	want("POST jobs/q/job-1/cancel", 404, pointer)
	want("GET jobs/q/%00%ff", 404, "is forgotten")

	want("POST jobs/q/job-2/cancel", 200, `"changed":true`)
	s.send("", `POST timers [{"op":"schedule","queue":"q","timerKey":"again","txn":"job-2","data":1,"every":"1d"}]`, 200)
	want("POST jobs/q/job-2/cancel", 200, "had already finished; a timer will push it")
}
