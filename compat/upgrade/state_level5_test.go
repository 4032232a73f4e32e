//go:build long

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
)

// level5State is the unfinished work of the features of 0.4.0.
type level5State struct {
	holder  *movingProducer // has an open transaction with the id "held"
	limited any             // the leased messages of the queue limited, of which the first is canceled
}

func storeLevel5State(t *testing.T, n node, db database) *level5State {
	t.Helper()
	s := &level5State{}
	await := func(from string) {
		poll.Until(t, "a row in "+from, func() bool { return len(db.column(t, `SELECT 'row' FROM `+from)) > 0 })
	}
	n.call(t, "POST /api/v1/configure", `{"queue":"limited","preset":"jobs","options":{"leaseTime":3600,"maxLeased":2}}`)
	n.push(t, "limited", "a", "b", "c", "d")
	s.limited = n.pop(t, "limited", "g")
	n.call(t, "POST /api/v1/jobs/limited/a/cancel?consumerGroup=g", "")
	n.call(t, "POST /api/v1/consumer-groups/g/queues/limited/pause", "")

	n.call(t, "GET /api/v1/pop/queue/future?consumerGroup=early&subscriptionMode=new", "")
	n.pop(t, "many", "gone")
	n.call(t, "DELETE /api/v1/consumer-groups/gone?force=true", "")

	// From 0.6.0, the names of functions end in a checksum.
	ensure := db.column(t, `SELECT proname::text FROM pg_proc WHERE proname ~ '^partitions_ensure_(2|[0-9a-f]{8})$'`)[0]

	// The checkpoint passes one unfinished partition of a queue with blocks.
	db.exec(t, `SELECT `+ensure+`('large', ARRAY(SELECT 'order-' || generate_series(1, 10100)))`)
	pushTo(t, n, "large", "order-1")
	n.ack(t, at(n.pop(t, "large", "g"), 0), "completed")
	pushTo(t, n, "large", "order-1100")
	await(`group_checkpoints k JOIN unfinished_partitions USING (queue_id, group_name) WHERE k.scan_from IS NULL`)

	n.call(t, "POST /api/v1/configure", `{"queue":"sessions","options":{"deleteIdlePartitionsSeconds":900}}`)
	db.exec(t, `SELECT `+ensure+`('sessions', '{idle}');
		UPDATE log_partitions SET created_at = now() - interval '1 day' WHERE name = 'idle'`)
	await(`partition_floors`)

	_, err := kadm.NewClient(n.kafka(t)).CreateTopic(t.Context(), 1, 1,
		map[string]*string{"queen.dedup.source": new("key"), "queen.dedup.scope": new("queue"), "queen.dedup.window.seconds": new("3600")}, "unique")
	check(t, err)
	s.holder = newMovingProducer(t, n, "holder")
	s.holder.abortAndBegin(t, record("unique", "aborted", "1"), record("unique", "held", "2"))
	waiter := newMovingProducer(t, n, "waiter")
	check(t, waiter.BeginTransaction())
	waiter.Produce(t.Context(), record("unique", "held", "3"), nil)
	await(`transaction_waits`)
	waiter.Close()
	return s
}

func pushTo(t *testing.T, n node, queue, partition string) {
	t.Helper()
	n.call(t, "POST /api/v1/push", fmt.Sprintf(`{"items":[{"queue":%q,"partition":%q,"payload":%[2]q}]}`, queue, partition))
}

func (s *level5State) resume(t *testing.T, n node) {
	t.Helper()
	_, refused, err := n.request(t.Context(), "POST /api/v1/ack", ackBody(at(s.limited, 0), "completed"))
	check(t, err)
	equal(t, "the ack of the canceled job says so", strings.Contains(fmt.Sprint(refused), "canceled"), "true")
	equal(t, "messages of the paused group", at(n.call(t, "GET /api/v1/pop/queue/limited?consumerGroup=g", ""), "messages", 0), "<nil>")
	n.call(t, "POST /api/v1/consumer-groups/g/queues/limited/resume", "")
	equal(t, "messages up to maxLeased", pluck(n.pop(t, "limited", "g"), "data"), "[c]")

	n.push(t, "future", "first")
	equal(t, "messages of the group that preceded its queue", pluck(n.pop(t, "future", "early&subscriptionMode=new"), "data"), "[first]")

	equal(t, "messages behind the checkpoint", pluck(n.pop(t, "large", "g"), "data"), "[order-1100]")
	pushTo(t, n, "large", "order-new")
	equal(t, "messages after the checkpoint", pluck(n.pop(t, "large", "g"), "data"), "[order-new]")
	pushTo(t, n, "sessions", "next")
	equal(t, "messages after a deleted partition", pluck(n.pop(t, "sessions", "g"), "data"), "[next]")

	s.holder.address.Store(n.Kafka)
	check(t, s.holder.EndTransaction(t.Context(), kgo.TryCommit))
	check(t, n.kafka(t).ProduceSync(t.Context(), record("unique", "held", "4"), record("unique", "aborted", "5")).FirstErr())
	equal(t, "records with ids of transactions", n.consume(t, "unique", "%k=%s"), "[held=2 aborted=5]")
}
