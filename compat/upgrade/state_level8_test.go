//go:build long

package upgrade

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// level8State is the unfinished work of the features of 0.8.0.
type level8State struct {
	blocking any // a leased job, behind which a finished one gets deleted
}

func storeLevel8State(t *testing.T, n node, db database) *level8State {
	t.Helper()
	n.push(t, "parcels", "lost")
	n.ack(t, at(n.pop(t, "parcels", "g"), 0), "dlq")
	n.push(t, "parcels", "next")
	n.call(t, "POST /api/v1/dlq/replay", `{"queue":"parcels","consumerGroup":"g"}`)

	n.call(t, "POST /api/v1/configure", `{"queue":"calls","options":{"order":"none","maxRate":"1/h"}}`)
	n.push(t, "calls", "first", "second")
	n.call(t, "POST /api/v1/ack", strings.Replace(ackBody(at(n.pop(t, "calls", "g"), 0), "completed"), "{", `{"result":"answered",`, 1))

	n.call(t, "POST /api/v1/configure", `{"queue":"renders","preset":"jobs","options":{"workerGroups":["g"],"leaseTime":3600}}`)
	n.push(t, "renders", "slow")
	s := &level8State{blocking: at(n.pop(t, "renders", "g"), 0)}
	for _, id := range []string{"quick", "last"} { // a partition's last job is never trimmed
		payload := make([]byte, 16<<10) // too large to be merged with its neighbors
		_, _ = rand.Read(payload)       // it never fails
		n.call(t, "POST /api/v1/push", fmt.Sprintf(`{"items":[{"queue":"renders","transactionId":%q,"payload":"%x"}]}`, id, payload))
		n.ack(t, at(n.pop(t, "renders", "g"), 0), "completed")
	}

	n.push(t, "handed", "committed", "acked")
	check(t, kadm.NewClient(n.kafka(t)).CommitAllOffsets(t.Context(), "both", kadm.OffsetsList{{Topic: "handed", At: 1, LeaderEpoch: -1}}.Offsets()))
	n.ack(t, at(n.pop(t, "handed", "both"), 0), "completed")

	db.exec(t, `INSERT INTO last_failover VALUES (true, now() - interval '1 day') ON CONFLICT DO NOTHING`) // only a promoted standby writes this table
	return s
}

func (s *level8State) resume(t *testing.T, n node) {
	t.Helper()
	equal(t, "the replayed job comes first", at(n.pop(t, "parcels", "g"), 0, "data"), "lost")

	equal(t, "a stored result", at(n.call(t, "GET /api/v1/jobs/calls/first?consumerGroup=g", ""), "result"), "answered")
	equal(t, "a job above the rate", at(n.call(t, "GET /api/v1/pop/queue/calls?consumerGroup=g", ""), "messages", 0), "<nil>")

	equal(t, "outcome of the deleted job", at(n.call(t, "GET /api/v1/jobs/renders/quick?consumerGroup=g", ""), "outcome"), "completed")
	equal(t, "ack of the job before it", at(n.ack(t, s.blocking, "completed"), "success"), "true")

	outcome := func(id string) any {
		return at(n.call(t, "GET /api/v1/jobs/handed/"+id+"?consumerGroup=both", ""), "outcome")
	}
	equal(t, "outcomes in a group that HTTP took over from Kafka", []any{outcome("committed"), outcome("acked")}, "[committed completed]")
}
