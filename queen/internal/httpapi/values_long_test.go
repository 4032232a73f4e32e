//go:build long

package httpapi

import (
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
)

func TestEveryTimeTakesEveryForm(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	wantResponse(t, s, "POST push", item(`"payload":1`), "queued")
	wantResponse(t, s, "POST consumer-groups/g/queues/q/seek", `{"toStart":true}`, `"success":true`) // creates the group
	const schedule = `[{"op":"schedule","queue":"timed","timerKey":"k","data":1,"deliverAt":`
	day := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, 2)
	for field, want := range map[string]time.Time{
		day.Format(`"2006-01-02"`):                    day,
		day.Format(`"2006-01-02`) + ` 03:00:00.5+01"`: day.Add(2*time.Hour + time.Second/2),
		strconv.FormatInt(day.UnixMilli()+1000, 10):   day.Add(time.Second),
		`"-1h"`: {},
	} {
		began, relative, param := time.Now(), want.IsZero(), url.QueryEscape(strings.Trim(field, `"`))
		right := func(got time.Time) bool { return got.Equal(want) || relative && since(began, got.Add(time.Hour)) }
		moved := map[bool]string{true: `"success":true`, false: want.Format(time.RFC3339) + " lies in the future"}[relative]
		wantResponse(t, s, "POST consumer-groups/g/queues/q/seek", `{"timestamp":`+field+`}`, moved)
		wantResponse(t, s, "POST consumer-groups/g/subscription", `{"subscriptionTimestamp":`+field+`}`, moved)
		var subscription api.Subscription
		must(t, json.Unmarshal(do(s, "POST", "/api/v1/consumer-groups/g/subscription", `{"subscriptionTimestamp":`+field+`}`).Body.Bytes(), &subscription))
		wantResponse(t, s, "POST partitions/changed", `{"entries":[{"queue":"q","since":`+field+`}]}`, "safeTime")
		wantResponse(t, s, "GET messages?queue=q&from="+param, "", map[bool]string{true: `"data":1`, false: `"messages":[]`}[relative])
		wantResponse(t, s, "GET dlq?queue=q&to="+param, "", `"total":0`)
		wantResponse(t, s, "POST timers", schedule+field+`}]`, "scheduled")
		do(s, "POST", "/api/v1/pop/queue/q?subscriptionFrom="+param, "")
		if !right(e.lastSeek.Time) || relative && !right(subscription.Timestamp.Time) || !right(e.lastPop.From) {
			t.Errorf("%s: seek to %v, subscription at %v, pop from %v", field, e.lastSeek.Time, subscription.Timestamp, e.lastPop.From)
		}
		if at := e.lastTimers[0].DeliverAt; !right(at) {
			t.Errorf("%s: timer at %v", field, at)
		}
	}
	wantResponse(t, s, "POST timers", schedule+`"9999-01-01"}]`, "deliverAt: is more than 100 years")
	wantResponse(t, s, "POST timers", schedule+`946684801}]`, "append 000")
	wantResponse(t, s, "POST timers", schedule+`"now","delayMs":1}]`, "cannot be combined")
}
