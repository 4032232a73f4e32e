//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// level6State is the unfinished work of the features of 0.5.0.
type level6State struct {
	leased any // the message a1 of the queue carts, behind which a2 waits
}

func storeLevel6State(t *testing.T, r release, n node) *level6State {
	t.Helper()
	n.call(t, "POST /api/v1/configure", `{"queue":"carts","options":{"order":"key","onLastFailure":"hold","retryLimit":0,"leaseTime":3600}}`)
	for _, id := range []string{"a1", "a2", "b1", "b2", "c1"} {
		n.call(t, "POST /api/v1/push", fmt.Sprintf(`{"items":[{"queue":"carts","key":%q,"transactionId":%q,"payload":%[2]q}]}`, id[:1], id))
	}
	first := n.pop(t, "carts", "g")
	equal(t, "first messages of the keys", pluck(first, "data"), "[a1 b1 c1]")
	n.ack(t, at(first, 1), "failed")
	n.call(t, "POST /api/v1/jobs/carts/c1/cancel?consumerGroup=g", "")

	n.call(t, "POST /api/v1/configure", `{"queue":"reports","preset":"jobs","options":{"dedupUntil":"completed"}}`)
	if r.atLeast("0.8.0") { // for an earlier release, the upgrade records the workers
		n.call(t, "POST /api/v1/configure", `{"queue":"reports","options":{"workerGroups":["g"]}}`)
	}
	n.push(t, "reports", "daily")
	n.ack(t, at(n.pop(t, "reports", "g"), 0), "dlq")
	n.call(t, "POST /api/v1/dlq/replay", `{"queue":"reports","toGroup":true}`)

	pushTo(t, n, "tenants", "earlier")
	check(t, kadm.NewClient(n.kafka(t)).CommitAllOffsets(t.Context(), "billing", kadm.OffsetsList{{Topic: "tenants", At: 1, LeaderEpoch: -1}}.Offsets()))
	pushTo(t, n, "tenants", "later")
	return &level6State{leased: at(first, 0)}
}

func (s *level6State) resume(t *testing.T, n node) {
	t.Helper()
	equal(t, "outcome of the canceled job", at(n.call(t, "GET /api/v1/jobs/carts/c1?consumerGroup=g", ""), "outcome"), "canceled")
	n.ack(t, s.leased, "completed")
	equal(t, "messages beside the held key", pluck(n.pop(t, "carts", "g"), "data"), "[a2]")
	equal(t, "state of the failed job", at(n.call(t, "POST /api/v1/jobs/carts/b1/retry?consumerGroup=g", ""), "previousState"), "held")
	n.ack(t, at(n.pop(t, "carts", "g"), 0), "completed")
	equal(t, "messages behind the held job", pluck(n.pop(t, "carts", "g"), "data"), "[b2]")

	equal(t, "push of a replayed id", n.push(t, "reports", "daily"), "[duplicate]")
	n.ack(t, at(n.pop(t, "reports", "g"), 0), "completed")
	equal(t, "push after the replay has finished", n.push(t, "reports", "daily"), "[queued]")

	equal(t, "records of a partition that is newer than the Kafka group", n.kcat(t, "-G", "billing", "-e", "tenants"), "\"later\"\n")
}
