//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// level7State is the unfinished work of the features of 0.7.0.
type level7State struct {
	repeated any // a leased job that was completed in SQL before a seek returned it
}

func storeLevel7State(t *testing.T, n node, db database) *level7State {
	t.Helper()
	n.call(t, "POST /api/v1/configure", `{"queue":"charges","options":{"order":"none","leaseTime":3600,"dedupWindowSeconds":86400}}`)
	n.push(t, "charges", "a")
	paid := at(n.pop(t, "charges", "g"), 0)
	db.complete(t, paid)
	n.ack(t, paid, "completed")
	n.call(t, "POST /api/v1/consumer-groups/g/queues/charges/seek", `{"toStart":true}`)
	s := &level7State{repeated: at(n.pop(t, "charges", "g"), 0)}

	n.call(t, "POST /api/v1/configure", `{"queue":"exports","preset":"jobs","options":{"workerGroups":["late","seeking"]}}`)
	n.push(t, "exports", "first")
	n.ack(t, at(n.pop(t, "exports", "seeking"), 0), "completed")
	n.push(t, "exports", "passed")
	n.call(t, "POST /api/v1/consumer-groups/seeking/queues/exports/seek", `{"toEnd":true}`)

	n.call(t, "POST /api/v1/timers", `[{"op":"schedule","queue":"digests","timerKey":"daily","data":1,"every":"24h"}]`)
	_, err := kadm.NewClient(n.kafka(t)).CreateTopic(t.Context(), 1, 3, nil, "replicated")
	check(t, err)
	return s
}

// complete calls queen.complete for a popped message.
func (db database) complete(t *testing.T, message any) {
	t.Helper()
	db.exec(t, fmt.Sprintf(`SELECT complete('%s', %s, %v)`, at(message, "leaseId"), at(message, "partitionId"), at(message, "offset")))
}

func (s *level7State) resume(t *testing.T, n node, db database) {
	t.Helper()
	db.complete(t, s.repeated) // the receipt from before the seek does not count
	equal(t, "ack of the repeated job", at(n.ack(t, s.repeated, "completed"), "success"), "true")

	equal(t, "outcome of the job that a seek passed", at(n.call(t, "GET /api/v1/jobs/exports/passed?consumerGroup=seeking", ""), "outcome"), "skipped")
	equal(t, "jobs of the workers that start late", pluck(n.pop(t, "exports", "late"), "data"), "[first passed]")

	equal(t, "the repeating timer, declared again", at(n.call(t, "POST /api/v1/timers",
		`[{"op":"schedule","queue":"digests","timerKey":"daily","data":1,"every":"24h"}]`), "results", 0, "status"), "unchanged")
	n.call(t, "DELETE /api/v1/timers/digests/daily", "")

	metadata, err := kadm.NewClient(n.kafka(t)).Metadata(t.Context(), "replicated")
	check(t, err)
	equal(t, "replication factor", metadata.Topics["replicated"].Partitions.NumReplicas(), "3")
}
