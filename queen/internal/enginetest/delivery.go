package enginetest

import (
	"cmp"
	"fmt"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// DeadLetter pushes n messages and dead-letters them for a group.
func DeadLetter(t *testing.T, e *Broker, queue, group string, n int) {
	t.Helper()
	for i := range n {
		PushOne(t, e, queue, fmt.Sprint("id-", i))
	}
	p := PopBatch(t, e, queentype.PopRequest{Queue: queue, Group: group, Batch: n})
	if len(p.Messages) != n {
		t.Fatalf("%d messages", len(p.Messages))
	}
	AckAll(t, e, p, queentype.AckDead)
}

// DepthOf formats a queue's depth for comparison.
func DepthOf(t *testing.T, e *Broker, queue string, group *string) string {
	t.Helper()
	got, next, err := e.Depth(t.Context(), queue, group, 0, 0)
	if err != nil || next != 0 {
		t.Fatal(next, err)
	}
	text := ""
	for _, d := range got {
		text += fmt.Sprintf(" %s=%d", d.Partition, d.Pending)
	}
	return text
}

// PopBatch calls Pop and fails the test on an error.
func PopBatch(t *testing.T, e *Broker, r queentype.PopRequest) queentype.Popped {
	t.Helper()
	got, err := e.Pop(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	if len(got) == 0 {
		return queentype.Popped{}
	}
	return got[0]
}

// AckAll acknowledges all popped messages with one status.
func AckAll(t *testing.T, e *Broker, p queentype.Popped, status queentype.AckStatus) {
	t.Helper()
	var acks []queentype.Ack
	for _, m := range p.Messages {
		acks = append(acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: p.Group, Status: status})
	}
	for i, a := range e.Ack(t.Context(), acks) {
		if a.Err != nil {
			t.Fatalf("ack %q: %v", acks[i].TransactionID, a.Err)
		}
	}
}

// ExpireLease makes a batch's lease expire now, and tells the broker as the passing of time would.
func ExpireLease(t *testing.T, e *Broker, p queentype.Popped) {
	t.Helper()
	group := cmp.Or(p.Group, queentype.DefaultGroup)
	Query[int](t, e.DB, ExpireSQL, p.LeaseID.String())
	e.Delivery.LeaseEnded(group, p.PartitionID, store.Acked{Unordered: true})
}

// ExpireSQL makes the lease $1, or the record locks of the member $1, expire now. It returns one row.
const ExpireSQL = `
	WITH leases AS (UPDATE leases SET until = now() WHERE id::text = $1),
	     cursors AS (UPDATE cursors SET lease_until = now() WHERE lease_id::text = $1),
	     ranges AS (UPDATE share_ranges SET due_at = now() WHERE member = $1 AND state = 'acquired' RETURNING partition_id, group_name),
	     progress AS (UPDATE share_progress SET due_at = LEAST(due_at, now()) WHERE (partition_id, group_name) IN (SELECT * FROM ranges))
	SELECT 0`
