//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestOperationsOnJobsThatCompleteInSQL(t *testing.T) {
	t.Parallel()
	runReceiptCases(t, map[string]func(receipts){
		"cancel": receiptAndCancel, "seek": receiptAndSeek, "seek forward": receiptBelowASeek, "delete group": receiptAndDeletedGroup,
		"ack": ackWithReceipt, "ack in a transaction": transactionRefusesReceipt, "replay": receiptAndReplayToGroup, "convert": receiptAndConversion, "purge": receiptAndPurge,
		"delete queue": receiptAndDeletedQueue, "last delivery": receiptAfterTheLastDelivery, "old": oldReceipts, "restored": restoredReceipts,
		"many": manyReceipts, "deleted before the commit": receiptAfterTheGroupsDeletion,
	})
}

func receiptAndCancel(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	open := q.hold(p, "a")
	q.Want([]any{q.cancel("a"), q.cancel("b"), q.try(p, "b")}, "[running>finished running>finished QJ001]")
	open.commit()
	q.sweep()
	q.Want([]any{q.outcomes("ab"), q.unsettled()}, "[[finished:completed finished:canceled] 0]")
}

func receiptAndSeek(q receipts) {
	q.push("0", "ab")
	for _, acknowledged := range []bool{false, true, false} { // without an ack, the cursor does not move back
		p := q.pop(9, "a1 b1")
		q.Want(q.try(p, "a"), accepted)
		if acknowledged {
			q.Must(q.settle(p, "a", queentype.AckCompleted))
		}
		q.seekTo(queentype.SeekTo{Start: true})
		q.sweep()
		q.Want([]any{q.try(p, "a"), q.try(p, "b"), q.states("a"), q.unsettled()}, []any{leaseLost, leaseLost, "a:waiting", 0})
	}
	if q.ordered { // Kafka's tools move a group with a commit
		p := q.pop(9, "a1 b1")
		q.Want(q.try(p, "ab"), accepted)
		q.Must(q.settle(p, "ab", queentype.AckCompleted))
		q.commitAs(q.name, 1)
		q.Want(q.try(q.pop(9, "b1"), "b"), accepted)
	}
	q.Want(q.rows("job_generations") <= 2, true)
}

// killWhileOpen dead-letters job a while a transaction that has completed it is open.
func (q receipts) killWhileOpen() (queentype.Popped, attempt) {
	q.push("0", "a")
	p := q.pop(9, "a1")
	open := q.hold(p, "a")
	q.Must(q.settle(p, "a", queentype.AckDead))
	return p, open
}

func receiptBelowASeek(q receipts) {
	_, open := q.killWhileOpen()
	q.push("0", "b")
	q.Want(q.try(q.pop(9, "b1"), "b"), accepted)
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
	q.Want(q.try(q.pop(9, "b1"), "b"), accepted)
	open.commit()
	q.sweep()
	q.Want([]any{q.letters(), q.outcomes("ab")}, "[[] [finished:completed finished:completed]]")
}

func receiptAndDeletedGroup(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Want(q.try(p, "a"), accepted)
	open := q.hold(p, "b")
	q.lose(p)
	q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Queue: q.name}))
	open.commit()
	q.sweep()
	q.Want([]any{q.unsettled(), q.rows("cursors"), q.rows("share_progress")}, "[0 0 0]")
	q.Want(q.try(q.pop(9, "a1 b1"), "ab"), accepted)
}

// The group has no other receipt, so its deletion begins no generation. A new group of that name runs the job again.
func receiptAfterTheGroupsDeletion(q receipts) {
	_, open := q.killWhileOpen()
	q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Queue: q.name}))
	open.commit()
	q.sweep()
	q.Want([]any{q.letters(), q.unsettled(), q.rows("cursors"), q.rows("share_progress")}, "[[] 0 0 0]")
	p := q.pop(9, "a1")
	q.Want([]any{q.try(p, "a"), q.try(p, "a")}, []any{accepted, completed})
	q.sweep()
	q.Want(q.outcomes("a"), "[finished:completed]")
}

// ackCommitted sends the acks of attempts that have called complete, and describes each result.
func (q receipts) ackCommitted(p queentype.Popped, ids string) (results []string) {
	var all []queentype.Ack
	for _, id := range ids {
		all = append(all, *ackOf(p, id, queentype.AckCompleted))
		all[len(all)-1].Receipt = true
	}
	for _, got := range q.other.Ack(q.T.Context(), all) {
		q.Must(got.Err)
		results = append(results, fmt.Sprintf("noReceipt=%t,dead=%t", got.NoReceipt, got.Dead))
	}
	return results
}

func ackWithReceipt(q receipts) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(1)})
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Want(q.try(p, "a"), accepted)
	open := q.hold(p, "c")
	q.Want(q.ackCommitted(p, "abc"), "[noReceipt=false,dead=false noReceipt=true,dead=false noReceipt=true,dead=false]")
	open.commit() // after its ack
	q.sweep()
	q.Want(q.outcomes("abc"), "[finished:completed retrying: finished:completed]")
	q.Want(q.ackCommitted(q.pop(9, "b2"), "b"), "[noReceipt=true,dead=true]")
	q.Want(q.letters(), "[1:b:2:complete was called, but its transaction did not commit]")
}

func transactionRefusesReceipt(q receipts) {
	q.push("0", "a")
	ack := ackOf(q.pop(9, "a1"), 'a', queentype.AckCompleted)
	ack.Receipt = true
	q.Want(enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: []queentype.Operation{{Ack: ack}}}).Reason, queentype.RollbackBadRequest)
	q.Want(q.outcomes("a"), "[running:]")
}

func receiptAndReplayToGroup(q receipts) {
	_, open := q.killWhileOpen()
	q.Must(q.replay())
	p := q.pop(9, "a1")
	q.Want(q.try(p, "a"), inProgress)
	open.commit()
	q.Want(q.try(p, "a"), completed)
	q.sweep()
	q.Want([]any{q.outcomes("a"), q.stored(), q.unsettled()}, "[[finished:completed] [0 0] 0]")
}

func receiptAndConversion(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	frozen := q.open(pgx.RepeatableRead)
	q.Want(q.try(p, "a"), accepted)
	if q.ordered {
		q.lose(p)
	} else { // a cursor cannot hold begun jobs
		q.Must(q.settle(p, "ab", queentype.AckCompleted))
	}
	q.merge(queentype.OptionsPatch{Order: new(queentype.OrderOf(q.ordered, false))})
	q.Must(enginetest.ErrorOf(q.ConvertGroup(q.T.Context(), q.name, q.name, queentype.Conversion{})))
	q.ordered = !q.ordered
	q.Want([]any{frozen.complete(p, "a"), q.try(p, "a"), q.try(p, "b"), q.rows("job_generations")}, []any{completed, completed, leaseLost, 0})
	q.sweep()
	q.pop(9, q.byKind("", "b2"))
}

func receiptAndPurge(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	open := q.hold(p, "a")
	q.topic.purge(0, queentype.ToLogEnd, time.Time{})
	q.Want(q.try(p, "b"), accepted)
	q.sweep()
	q.lose(p)
	open.commit()
	q.sweep()
	q.Want([]any{q.unsettled(), q.try(p, "ab")}, []any{0, completed})
	q.push("0", "c")
	q.pop(9, "c1")
}

func receiptAndDeletedQueue(q receipts) {
	q.push("0", "ab")
	q.Want(q.try(q.pop(9, "a1 b1"), "a"), accepted)
	q.seekTo(queentype.SeekTo{Start: true})
	p := q.pop(9, "a1 b1")
	open := q.hold(p, "a")
	q.Must(enginetest.ErrorOf(q.DeleteQueue(q.T.Context(), queentype.QueueRef{Name: q.name})))
	q.Want(q.try(p, "b"), leaseLost)
	open.commit()
	q.sweep()
	q.await("the queue's rows are deleted", func() bool {
		q.Exec("SELECT deleted_sweep(1000, 1000000, 0, 0)")
		return q.Count("queues WHERE deleted_at IS NOT NULL") == 0
	})
	q.Want([]any{q.unsettled(), q.rows("job_generations")}, "[0 0]")
}

func receiptAfterTheLastDelivery(q receipts) {
	q.merge(queentype.OptionsPatch{MaxDeliveries: new(1)})
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.Want(q.try(p, "a"), accepted)
	q.lose(p)
	q.await("the receipt is settled", func() bool {
		q.runTask("lock_expiry")
		q.sweep()
		return q.unsettled() == 0
	})
	q.pop(9, "")
	q.Want([]any{q.outcomes("a"), q.letters(), q.rows("share_ranges")}, "[[finished:completed] [] 0]")
}

func oldReceipts(q receipts) {
	age := func(minutes int) (left []int) {
		q.Exec("UPDATE job_receipts SET settled_at = now() - make_interval(mins => $2) WHERE group_name = $1 AND settled_at IS NOT NULL", q.name, minutes)
		q.Must(q.purge(q.T.Context()))
		return []int{q.rows("job_receipts"), q.rows("canceled_deliveries")}
	}
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Want(q.try(p, "a"), accepted)
	q.sweep()
	q.Want(q.try(p, "b"), accepted)
	q.Want(age(16), "[2 1]") // the lease may still send its ack, and the other receipt is not settled
	q.sweep()
	q.lose(p)
	q.Want([]any{age(14), age(16), q.try(p, "a")}, "[[2 2] [0 0] QJ001]")

	// A snapshot that is older than 10 minutes may precede a purge.
	p = q.pop(9, "c2")
	q.Exec(`CREATE FUNCTION clock_timestamp() RETURNS timestamptz LANGUAGE sql AS $$SELECT pg_catalog.clock_timestamp() + current_setting('test.ahead')::interval$$`)
	defer q.Exec("DO $$BEGIN EXECUTE format('DROP FUNCTION %I.clock_timestamp', current_schema()); END$$")
	for _, c := range []struct {
		level       pgx.TxIsoLevel
		ahead, want string
	}{{pgx.RepeatableRead, "8 min", accepted}, {pgx.RepeatableRead, "10 min", tooOld}, {pgx.Serializable, "10 min", tooOld}, {pgx.ReadCommitted, "20 min", accepted}} {
		a := q.open(c.level)
		q.Want(a.call(`DO $$BEGIN EXECUTE format('ALTER FUNCTION complete_batch SET search_path = %I, pg_catalog', current_schema());
			UPDATE cursors SET lease_until = 'infinity' WHERE group_name = '`+q.name+`' AND lease_id IS NOT NULL;
			UPDATE share_ranges SET due_at = 'infinity' WHERE group_name = '`+q.name+`'; SET LOCAL test.ahead = '`+c.ahead+`'; END$$`), accepted)
		q.Want([]any{c, a.complete(p, "c")}, []any{c, c.want})
		_ = a.tx.Rollback(q.T.Context())
	}
}

// A dump keeps the transaction ids of another server.
func restoredReceipts(q receipts) {
	q.push("0", "ab")
	q.Want(q.try(q.pop(9, "a1 b1"), "ab"), accepted)
	q.Exec("UPDATE job_receipts SET xact = 1 + record_offset * 1e15 WHERE group_name = $1", q.name)
	q.sweep()
	q.push("0", "c")
	q.Want(q.try(q.pop(9, "c1"), "c"), accepted)
	q.sweep()
	q.Want([]any{q.lag()[1], q.unsettled()}, "[0 0]")
}

// There are more receipts than a page of the sweep or a step of the purge holds.
func manyReceipts(q receipts) {
	q.pushMany("m", 450)
	p := q.popAny(450)
	q.Exec(`INSERT INTO job_receipts (partition_id, group_name, record_offset, generation, xact)
		SELECT $1, $2, -n, 0, 1 + n / 3 FROM generate_series(1, 12000) n`, p.PartitionID, q.name)
	a := q.open(pgx.ReadCommitted)
	q.Want(a.call("SELECT complete_batch($1, array_agg($2::bigint), array_agg(n)) FROM generate_series(0, 449) n", p.LeaseID.String(), p.PartitionID), accepted)
	a.commit()
	q.await("all receipts are settled", func() bool {
		q.sweep()
		return q.unsettled() == 0
	})
	q.lose(p)
	q.Exec("UPDATE job_receipts SET settled_at = now() - interval '1 hour' WHERE group_name = $1", q.name)
	q.Must(q.purge(q.T.Context()))
	q.Want([]any{q.lag()[1], q.rows("job_receipts"), q.rows("canceled_deliveries")}, "[0 0 0]")
}

func (q receipts) popAny(batch int) queentype.Popped {
	got, err := q.Pop(q.T.Context(), q.popRequest(batch))
	q.Must(err)
	return got[0]
}
