//go:build long

package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestJobQueueOverHTTP(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	expect := s.expect
	// Retention would delete the message from the log as soon as it is a dead letter.
	const create = `POST configure {"queue":"q","mode":"create","options":{"retentionEnabled":false,"retryLimit":1,"retryBackoff":1.5},"preset":"jobs"}`
	expect(s.bearer("read:topic:q"), create, 403)
	expect(s.bearer("create:topic:q"), create, 200, `"created":true`, `"deleteCompleted":true`, `"maxDeliveries":25`,
		`"retryLimit":1,"retryDelay":1000,"retryBackoff":1.5,"retryDelayMax":3600000,"retryJitter":20,"ordered":false`)
	expect("", create, 409, "queue_exists")
	for options, want := range map[string]string{
		`"preset":"job"`: `no preset \"job\"; use jobs`, `"options":{"retryBackoff":0.5}`: "at least 1", `"options":{"retryBackoff":1e999}`: "0 to 100",
		`"options":{"retryBackoff":"2"}`: "a number", `"options":{"retryJitter":101}`: "0 to 100",
	} {
		expect("", `POST configure {"queue":"q",`+options+`}`, 400, want)
	}

	expect("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"a","headers":[{"key":"h","value":"v"}]}]}`, 201)
	ack := func(deliveries int, fields string) string {
		t.Helper()
		var batch struct{ PartitionID, LeaseID string }
		s.must(json.Unmarshal([]byte(expect("", "POST pop/queue/q?wait=true", 200,
			`"unordered":true`, `"transactionId":"a"`, `"key":"h"`, fmt.Sprintf(`"deliveryCount":%d`, deliveries))), &batch))
		return fmt.Sprintf(`POST ack {"transactionId":"a","partitionId":%q,"leaseId":%q,%s}`, batch.PartitionID, batch.LeaseID, fields)
	}
	first := ack(1, `"status":"failed","delayMs":"20ms"`)
	expect("", strings.Replace(first, `"20ms"`, "-1", 1), 400, "delayMs")
	expect("", strings.Replace(first, "failed", "completed", 1), 200, `"success":false`, "no meaning")
	expect("", first, 200, `"success":true`)
	expect("", ack(2, `"status":"failed","delayMs":null`), 200, `"deadLettered":true`)
	expect(s.bearer("read:topic:q", "write:topic:q", "read:group:__QUEUE_MODE__"), `POST dlq/replay {"queue":"q","toGroup":true}`, 200, `"replayed":1`, `"transaction_id":"a"`, `"offset":0`)
	expect("", ack(1, `"status":"retry","delayMs":3600000`), 200, `"success":true`)
	expect("", "POST pop/queue/q", 204)
	expect("", "POST pop/queue/q?ordered=true", 409, "the kind of the default group is unordered")
	expect("", "GET messages?queue=q", 200, `"status":"pending"`)

	expect("", `POST push {"items":[{"queue":"used","payload":1}]}`, 201)
	expect("", "POST pop/queue/used", 200)
	expect("", `POST configure {"queue":"used","preset":"jobs"}`, 409, "queue_conflict", "queen queue convert used --preset jobs")
	expect("", `POST configure {"queue":"used","mode":"convert","preset":"jobs","options":{"retryLimit":100,"retryDelay":"2h"}}`, 200,
		`"maxDeliveries":101`, `"retryDelayMax":7200000`)
	if got := expect("", `POST configure {"queue":"q","preset":"jobs","options":{"retentionEnabled":true}}`, 200); strings.Contains(got, "warning") {
		t.Errorf("a queue without ordered groups has a warning: %s", got)
	}
}
