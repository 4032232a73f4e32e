//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	mirrorSource   = `"source":{"clusterId":"c","topicId":"i"}`
	lockBoundName  = "group.share.max.record.lock.duration.ms"
	lockBoundValue = "120000"
)

// level4State is the unfinished work of the features of 0.3.0.
type level4State struct {
	replayed any // a leased message of queue preset, which was replayed to its group
}

func storeLevel4State(t *testing.T, n node) *level4State {
	t.Helper()
	n.call(t, "PATCH /api/v1/users/ann", `{"disabled":true}`)
	_, err := kadm.NewClient(n.kafka(t)).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: lockBoundName, Value: new(lockBoundValue)}})
	check(t, err)

	n.call(t, "POST /api/v1/mirror/topics/copied", `{`+mirrorSource+`,"partitions":1}`)
	equal(t, "import", importGap(t, n, 0, 9), "stored")
	n.call(t, "POST /api/v1/mirror/groups", `{"group":"copying","offsets":[{"topic":"copied","partition":0,"offset":9}]}`)
	n.call(t, "POST /api/v1/mirror/transactions", `{"transactions":[{"id":"x","producerId":7,"committedEpoch":1}]}`)

	// Message a is a leased replay, b a waiting replay, and c waits for a retry.
	n.call(t, "POST /api/v1/configure", `{"queue":"preset","preset":"jobs","options":{"leaseTime":3600,"retryDelay":3600000}}`)
	n.push(t, "preset", "a", "b", "c")
	first := n.pop(t, "preset", "g")
	n.ack(t, at(first, 0), "dlq")
	n.ack(t, at(first, 1), "dlq")
	n.ack(t, at(first, 2), "failed")
	const replayOne = `{"queue":"preset","toGroup":true,"limit":1}`
	n.call(t, "POST /api/v1/dlq/replay", replayOne)
	s := &level4State{replayed: at(n.pop(t, "preset", "g"), 0)}
	n.call(t, "POST /api/v1/dlq/replay", replayOne)
	return s
}

// importGap advances the mirror over offsets that the source has deleted, and returns the status.
func importGap(t *testing.T, n node, from, end int) any {
	t.Helper()
	body := fmt.Sprintf(`{"items":[{"topic":"copied",%s,"from":%d,"end":%d,"logStart":%[3]d,"sourceEpoch":3}]}`, mirrorSource, from, end)
	return at(n.call(t, "POST /api/v1/mirror/import", body), "results", 0, "status")
}

func (s *level4State) resume(t *testing.T, n node, db database) {
	t.Helper()
	ctx, admin := t.Context(), kadm.NewClient(n.kafka(t))
	equal(t, "the user is disabled", at(n.call(t, "GET /api/v1/users", ""), "users", 1, "disabled"), "true")
	brokers, err := admin.DescribeBrokerConfigs(ctx)
	check(t, err)
	configs := map[string]string{}
	for _, c := range brokers[0].Configs {
		configs[c.Key] = c.MaybeValue()
	}
	equal(t, lockBoundName, configs[lockBoundName], lockBoundValue)

	equal(t, "mirrored groups", pluck(at(n.call(t, "GET /api/v1/mirror", ""), "groups"), "group"), "[copying]")
	equal(t, "next import", importGap(t, n, 9, 12), "stored")
	copied := n.call(t, "POST /api/v1/mirror/groups", `{"group":"copying","offsets":[{"topic":"copied","partition":0,"offset":12}]}`)
	equal(t, "the copied group counts as used here", at(copied, "active"), "false")
	n.call(t, "POST /api/v1/mirror/topics/copied/promote", `{"ends":[12]}`)
	written, err := n.kafka(t).ProduceSync(ctx, record("copied", "k", "v")).First()
	check(t, err)
	equal(t, "first offset after the promotion", written.Offset, "12")

	n.ack(t, s.replayed, "completed")
	waiting := n.pop(t, "preset", "g")
	equal(t, "waiting replays", pluck(waiting, "data"), "[b]")
	n.ack(t, at(waiting, 0), "dlq")
	db.exec(t, `UPDATE share_retries SET due_at = now(); UPDATE share_progress SET retry_at = now() WHERE retries > 0`)
	retried := n.pop(t, "preset", "g")
	equal(t, "retried messages and their counts", []any{pluck(retried, "data"), pluck(retried, "deliveryCount")}, "[[c] [2]]")
	equal(t, "dead letters", pluck(at(n.call(t, "GET /api/v1/dlq?queue=preset", ""), "messages"), "data"), "[b]")
}
