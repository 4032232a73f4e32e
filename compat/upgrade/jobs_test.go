//go:build long

package upgrade

import (
	"slices"
	"testing"
)

// testJobQueuesAreShared passes one job back and forth between a released broker and a new one.
func testJobQueuesAreShared(t *testing.T, old, current node) {
	current.call(t, "POST /api/v1/configure", `{"queue":"mixed","preset":"jobs","options":{"retryDelay":1}}`)
	old.push(t, "mixed", "a")
	old.ack(t, at(current.pop(t, "mixed", "g"), 0), "failed")
	current.ack(t, at(old.pop(t, "mixed", "g"), 0), "dlq")
	old.call(t, "POST /api/v1/dlq/replay", `{"queue":"mixed","toGroup":true}`)
	old.ack(t, at(current.pop(t, "mixed", "g"), 0), "completed")
	equal(t, "depth", at(current.call(t, "GET /api/v1/resources/queues/mixed/depth?group=g", ""), "pending"), "0")
}

// testConversion converts a group that the released broker has served as an ordered one.
func testConversion(t *testing.T, old, current node) {
	old.push(t, "converted", "a", "b", "c", "d")
	batch := old.pop(t, "converted", "g")
	old.ack(t, at(batch, 0), "completed")
	old.ack(t, at(batch, 2), "completed")
	old.ack(t, at(batch, 1), "retry")
	current.call(t, "POST /api/v1/configure", `{"queue":"converted","mode":"convert","options":{"ordered":false}}`)
	status, _, err := current.request(t.Context(), "POST /api/v1/consumer-groups/g/queues/converted/convert", "")
	check(t, err)
	equal(t, "a conversion", status, "200")
	const pop = "POST /api/v1/pop/queue/converted?consumerGroup=g&batch=1&wait=true"
	jobs := []any{at(old.call(t, pop, ""), "messages", 0), at(old.call(t, pop, ""), "messages", 0)}
	if at(jobs[0], "transactionId") == "d" { // they have no order
		slices.Reverse(jobs)
	}
	equal(t, "jobs that the released broker leases at once", pluck(jobs, "transactionId"), "[b d]")
	equal(t, "their deliveries", pluck(jobs, "deliveryCount"), "[2 1]")
	current.ack(t, jobs[0], "completed")
	old.ack(t, jobs[1], "completed")
	equal(t, "depth", at(current.call(t, "GET /api/v1/resources/queues/converted/depth?group=g", ""), "pending"), "0")
}
