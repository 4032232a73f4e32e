//go:build release

package e2e

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// Push, pop and ack must not wait for an unrelated transaction to end. The table snapshot of compat/report measures
// their speed in this situation.
func TestMessagesAreDeliveredBesideAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	ctx := harness.Within(t, harness.CaseMax)
	tx, err := harness.Database(ctx, t, dir).BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(ctx, `SELECT 1`); err != nil { // takes the snapshot
		t.Fatal(err)
	}
	// The second message can be popped only if the first ack released the partition.
	for i := range 2 {
		id := fmt.Sprint("message-", i)
		harness.Push(ctx, t, p, harness.Item{Queue: "q", Payload: i, TransactionID: id})
		got := harness.Pop(ctx, t, p, "/api/v1/pop/queue/q?leaseSeconds=300&wait=true&timeout=60000")
		if len(got) != 1 || got[0].TransactionID != id {
			t.Fatalf("popped %+v, want %s", got, id)
		}
		harness.Call(ctx, t, p, "POST", "/api/v1/ack", map[string]any{
			"transactionId": id, "partitionId": got[0].PartitionID, "leaseId": got[0].LeaseID, "status": "completed",
		}, nil, http.StatusOK)
	}
	if err := tx.Rollback(ctx); err != nil {
		t.Error(err)
	}
}
