//go:build long

package upgrade

import (
	"fmt"
	"slices"
	"testing"
)

// testJobQueuesWaitFor checks that nothing which the released broker would misread is stored while it runs.
func testJobQueuesWaitFor(t *testing.T, old, current node, db database) {
	const preset = `{"queue":"jobs","preset":"jobs"}`
	status, _, err := current.request(t.Context(), "POST /api/v1/configure", preset)
	check(t, err)
	equal(t, "the preset beside the released broker", status, "503")

	current.push(t, "snoozed", "a")
	const pop = "POST /api/v1/pop/queue/snoozed?consumerGroup=g&ordered=false&wait=true"
	batch := current.call(t, pop, "")
	current.call(t, "POST /api/v1/ack", fmt.Sprintf(`{"transactionId":"a","partitionId":%q,"leaseId":%q,"consumerGroup":"g","status":"retry","delayMs":100}`,
		at(batch, "partitionId"), at(batch, "leaseId")))
	equal(t, "a delayed retry at the released broker", at(old.call(t, pop, ""), "messages", 0, "deliveryCount"), "2")

	check(t, old.Stop(timeout))
	current.call(t, "POST /api/v1/configure", preset)
	equal(t, "feature level after the preset", db.column(t, `SELECT feature_level::text FROM cluster`), "[4]")
}

// testJobQueuesAreShared passes one job back and forth between a released broker that has job queues and a new one.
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
func testConversion(t *testing.T, r release, old, current node) {
	old.push(t, "converted", "a", "b", "c", "d")
	batch := old.pop(t, "converted", "g")
	old.ack(t, at(batch, 0), "completed")
	old.ack(t, at(batch, 2), "completed")
	old.ack(t, at(batch, 1), "retry")
	current.call(t, "POST /api/v1/configure", `{"queue":"converted","mode":"merge","options":{"ordered":false}}`)
	status, _, err := current.request(t.Context(), "POST /api/v1/consumer-groups/g/queues/converted/convert", "")
	check(t, err)
	if r.featureLevel < 5 {
		equal(t, "a conversion beside the released broker", status, "503")
		return
	}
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

// testKeyOrderIsRefused runs beside a released broker, which would deliver the records of a key at once.
func testKeyOrderIsRefused(t *testing.T, current node, db database) {
	for _, r := range [][2]string{
		{"configure", `{"queue":"keys","options":{"order":"key"}}`},
		{"configure", `{"queue":"keys","options":{"onLastFailure":"hold"}}`},
		{"pop/queue/many?consumerGroup=keys&order=key", ""},
		{"consumer-groups/keys/configs", `{"configs":{"queen.order":"key"}}`},
	} {
		status, _, err := current.request(t.Context(), "POST /api/v1/"+r[0], r[1])
		check(t, err)
		equal(t, fmt.Sprint(r, " beside the released broker"), status, "503")
	}
	equal(t, "what was stored", db.column(t, `SELECT n FROM (SELECT name FROM queues UNION ALL SELECT group_name FROM subscriptions
		UNION ALL SELECT group_name FROM group_configs) u(n) WHERE n = 'keys'`), "[]")
}
