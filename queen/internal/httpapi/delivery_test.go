package httpapi

import (
	"strings"
	"testing"
	"time"
)

func TestDeliveryOptionsAndFields(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	expect := func(method, path, body, want string) (rest string) {
		t.Helper()
		got := do(s, method, "/api/v1/"+path, body).Body.String()
		_, rest, found := strings.Cut(got, want)
		if !found {
			t.Fatalf("%s %s: %s, want %s", path, body, got, want)
		}
		return rest
	}
	configure := func(options, want string) {
		t.Helper()
		expect("POST", "configure", `{"queue":"q","mode":"replace","options":{`+options+`}}`, want)
	}
	const all = `"maxDeliveries":5,"maxLeased":7,"maxLeasedPerPartition":2,"maxRate":"10/s","maxRatePerPartition":"100/15m","resultRetention":60,` +
		`"ackMode":"cumulative","deadLetterQueue":false,"dlqAfterMaxRetries":false,"retentionEnabled":false`
	configure(all, all)
	configure(`"ackMode":null`, `"reset":["maxDeliveries","maxLeased","maxLeasedPerPartition","maxRate","maxRatePerPartition","resultRetention","ackMode","deadLetterQueue","dlqAfterMaxRetries","retentionEnabled"]`)
	configure(`"maxLeased":0`, `"maxLeased":0`)
	configure(`"maxRate":0,"maxRatePerPartition":"600 per minute"`, `"maxRate":"","maxRatePerPartition":"600/m"`)
	configure(`"maxRate":10`, "has no period")
	configure(`"deadLetterQueue":false,"dlqAfterMaxRetries":true`, `"deadLetterQueue":false,"dlqAfterMaxRetries":true,"retentionEnabled":true`)
	configure(`"storage":"Tiered"`, `"storage":"tiered"`)
	configure(`"storage":null`, `"reset":["storage"]`)
	configure(`"storage":"tape"`, "options.storage: must be")
	configure(`"ackMode":"all"`, "options.ackMode: must be individual or cumulative")
	configure(`"retentionEnabled":"false"`, "options.retentionEnabled: must be true or false")
	configure(`"maxDeliveries":-1`, "options.maxDeliveries: must be a whole number")

	expect("POST", "push", `{"items":[{"queue":"q","payload":1,"transactionId":"a"}]}`, "queued")
	for range 2 {
		lease := leaseField(expect("GET", "pop/queue/q?consumerGroup=g", "", `"partitionId":"1"`))
		expect("POST", "ack", `{`+lease+`"transactionId":"a","partitionId":"1","consumerGroup":"g","status":"retry"}`, `"success":true`)
	}
	expect("GET", "pop/queue/q?consumerGroup=g", "", `"deliveryCount":3`)
	lease, _, _ := strings.Cut(expect("GET", "pop/queue/q", "", `"leaseId":"`), `"`)
	began := time.Now()
	expires, _, _ := strings.Cut(expect("POST", "lease/"+lease+"/extend", `{"seconds":3600}`, `"expiresAt":"`), `"`)
	if at, err := time.Parse(time.RFC3339, expires); err != nil || !since(began, at.Add(-time.Hour)) {
		t.Errorf("the lease expires at %s, want an hour after %v", expires, began)
	}
	expect("POST", "lease/"+lease+"/extend", `{"seconds":1,"leaseSeconds":2}`, "twice")
}
