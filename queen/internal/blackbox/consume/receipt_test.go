//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Results of the SQL function complete.
const (
	accepted   = "accepted"
	leaseLost  = "QJ001"
	completed  = "QJ002"
	inProgress = "QJ003"
	tooOld     = "QJ004"
)

// receipts is a group whose workers complete jobs in SQL.
type receipts struct {
	jobs
	app          *pgxpool.Pool
	round, purge func(context.Context) error
}

func withReceipts(q jobs) receipts {
	round, purge := q.Receipts.Rounds()
	return receipts{q, storetest.Pool(q.T, q.DB), round, purge}
}

func runReceiptCases(t *testing.T, cases map[string]func(receipts)) {
	t.Helper()
	all := map[string]func(jobs){}
	for name, run := range cases {
		all[name] = func(q jobs) { run(withReceipts(q)) }
	}
	runForBothKinds(t, all)
}

// sweep runs the rounds that read, finish and settle a committed receipt.
func (q receipts) sweep() {
	q.T.Helper()
	for range 3 {
		q.Must(q.round(q.T.Context()))
	}
}

func (q receipts) unsettled() int {
	return q.Count("job_receipts WHERE settled_at IS NULL AND group_name = '" + q.name + "'")
}

// attempt is an application's transaction.
type attempt struct {
	q  receipts
	tx pgx.Tx
}

// open begins a transaction, and takes its snapshot.
func (q receipts) open(level pgx.TxIsoLevel) attempt {
	q.T.Helper()
	tx, err := q.app.BeginTx(q.T.Context(), pgx.TxOptions{IsoLevel: level})
	q.Must(err)
	q.T.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	q.Must(enginetest.ErrorOf(tx.Exec(q.T.Context(), "SELECT 1")))
	return attempt{q, tx}
}

// call returns the SQLSTATE of a statement, and rolls back after an error.
func (a attempt) call(sql string, args ...any) string {
	a.q.T.Helper()
	_, err := a.tx.Exec(a.q.T.Context(), sql, args...)
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		a.rollBack()
		return refused.Code
	}
	a.q.Must(err)
	return accepted
}

// complete calls the function for the first message with each one-letter id.
func (a attempt) complete(p queentype.Popped, ids string) string {
	a.q.T.Helper()
	var partitions, offsets []int64
	for _, id := range ids {
		for _, m := range p.Messages {
			if string(m.TransactionID) == string(id) {
				partitions, offsets = append(partitions, p.PartitionID), append(offsets, m.Offset)
				break
			}
		}
	}
	a.q.Want(len(offsets), len(ids))
	if len(ids) == 1 {
		return a.call("SELECT complete(lease_id => $1, partition_id => $2, record_offset => $3)", p.LeaseID.String(), partitions[0], offsets[0])
	}
	return a.call("SELECT complete_batch($1, $2, $3)", p.LeaseID.String(), partitions, offsets)
}

func (a attempt) commit()   { a.q.T.Helper(); a.q.Must(a.tx.Commit(a.q.T.Context())) }
func (a attempt) rollBack() { a.q.T.Helper(); a.q.Must(a.tx.Rollback(a.q.T.Context())) }

// try completes jobs in a transaction of its own.
func (q receipts) try(p queentype.Popped, ids string) string {
	q.T.Helper()
	a := q.open(pgx.ReadCommitted)
	result := a.complete(p, ids)
	if result == accepted {
		a.commit()
	}
	return result
}

// hold completes a job, and leaves the transaction open.
func (q receipts) hold(p queentype.Popped, id string) attempt {
	q.T.Helper()
	a := q.open(pgx.ReadCommitted)
	q.Want(a.complete(p, id), accepted)
	return a
}

func (q receipts) lose(p queentype.Popped) { enginetest.ExpireLease(q.T, q.Broker, p) }

func TestCompletingAJobInSQL(t *testing.T) {
	t.Parallel()
	runReceiptCases(t, map[string]func(receipts){
		"acknowledged": completeAndAck, "never acknowledged": completeWithoutAck, "rollback": completeAndRollBack, "frozen": completeWhileFrozen,
		"open": completeBesideAnOpenAttempt, "batch": completeABatch, "twice": completeTwiceInOneTransaction, "late ack": completeAndAckLate,
		"failed": completeAndFail, "repeated id": completeOneCopyOfAnID, "cumulative": completeWithCumulativeAcks,
		"until completed": completeReleasesTheID, "arguments": completeWithBadArguments, "serializable": completeSideBySide,
		"id twice": completeAndGetTheIDTwice, "beside a refusal": completeBesideARefusal,
	})
}

func completeAndAck(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Want([]any{q.try(p, "a"), q.try(p, "a")}, []any{accepted, completed})
	q.Must(q.settle(p, "ab", queentype.AckCompleted))
	q.Want([]any{q.try(p, "a"), q.try(p, "b")}, []any{completed, leaseLost})
	q.sweep()
	q.Want([]any{q.unsettled(), q.rows("canceled_deliveries"), q.outcomes("ab")}, "[0 0 [finished:completed finished:completed]]")
}

func completeWithoutAck(q receipts) {
	q.push("0", "abc")
	p := q.pop(2, "a1 b1")
	q.Want([]any{q.try(p, "b"), q.round(q.T.Context()), q.states("b")}, "[accepted <nil> b:running:1/0]") // the worker has a round for its ack
	q.sweep()
	q.Want(q.states("ab"), "a:running:1/0 b:finished")
	q.Want(q.try(p, "a"), accepted)
	q.sweep()
	q.Want([]any{q.unsettled(), q.outcomes("ab")}, "[0 [finished:completed finished:completed]]")
	q.pop(9, "c1")
}

func completeAndRollBack(q receipts) {
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.hold(p, "a").rollBack()
	a := q.open(pgx.ReadCommitted)
	q.Want([]any{a.call("SAVEPOINT s"), a.complete(p, "a"), a.call("ROLLBACK TO s")}, []any{accepted, accepted, accepted})
	a.commit()
	q.sweep()
	q.Want([]any{q.states("a"), q.rows("job_receipts"), q.try(p, "a")}, "[a:running:1/0 0 accepted]")
}

// The frozen worker's snapshot still shows its lease.
func completeWhileFrozen(q receipts) {
	for level, want := range map[pgx.TxIsoLevel]string{pgx.ReadCommitted: completed, pgx.RepeatableRead: completed, pgx.Serializable: completed} {
		q.forgetIDs()
		early := q.open(pgx.RepeatableRead)
		q.push("0", "a")
		first := q.pop(9, "a1")
		q.Want(early.complete(first, "a"), leaseLost)
		frozen := q.open(level)
		q.lose(first)
		q.Want(q.try(first, "a"), leaseLost)
		second := q.pop(9, "a2")
		q.Want([]any{q.try(first, "a"), q.try(second, "a")}, []any{leaseLost, accepted})
		q.Must(q.settle(second, "a", queentype.AckCompleted))
		q.sweep()
		q.Must(q.purge(q.T.Context()))
		q.Want(frozen.complete(first, "a"), want)
	}
}

func completeBesideAnOpenAttempt(q receipts) {
	for _, commits := range []bool{true, false} {
		q.push("0", "ab")
		first := q.pop(9, "a1 b1")
		open := q.hold(first, "a")
		q.Want(enginetest.Query[string](q.T, q.DB, `SELECT string_agg(c.relname, ' ') FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
			WHERE l.pid = $1 AND c.relkind = 'r'`, open.tx.Conn().PgConn().PID()), "job_receipts")
		q.sweep()
		q.lose(first)
		second := q.pop(9, "a2 b2")
		q.Want([]any{q.try(second, "a"), q.try(second, "b")}, []any{inProgress, accepted})
		q.sweep()
		if commits {
			open.commit()
		} else {
			open.rollBack()
			q.Want(q.try(second, "a"), accepted)
		}
		q.sweep() // it has passed the open transaction's id
		q.Want([]any{q.try(second, "a"), q.lag()[1], q.unsettled()}, []any{completed, 0, 0})
	}
}

func completeABatch(q receipts) {
	q.push("0", "abcd")
	p := q.pop(3, "a1 b1 c1")
	q.Want([]any{q.try(p, "aba"), q.try(p, "ba"), q.try(p, "abc")}, []any{accepted, completed, inProgress}) // an ack of c would lose it
	q.sweep()
	q.Want([]any{q.try(p, "ab"), q.try(p, "abc"), q.rows("job_receipts")}, []any{completed, leaseLost, 2})
	p.Messages = append(p.Messages, queentype.StoredMessage{TransactionID: []byte("d"), Offset: 3})
	q.Want([]any{q.try(p, "cd"), q.try(p, "c")}, []any{leaseLost, accepted})

	q.sweep()
	q.push("1", "e")
	all, err := q.Pop(q.T.Context(), q.popRequest(9))
	q.Must(err)
	q.Want(describe(all...), "d1 e1")
	a := q.open(pgx.ReadCommitted)
	q.Want(a.call("SELECT complete_batch($1, $2, $3)", all[0].LeaseID.String(),
		[]int64{all[0].PartitionID, all[1].PartitionID}, []int64{all[0].Messages[0].Offset, all[1].Messages[0].Offset}), accepted)
	a.commit()
	q.sweep()
	q.Want(q.lag()[1], 0)
}

// After QJ002 the worker would acknowledge a job whose only transaction has failed.
func completeTwiceInOneTransaction(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Want([]any{q.hold(p, "a").complete(p, "a"), q.hold(p, "ab").complete(p, "ab"), q.try(p, "ab")}, []any{"55000", "55000", accepted})
}

func completeAndAckLate(q receipts) {
	for _, acker := range []jobs{q.jobs, q.elsewhere()} { // the other broker does not know the batch
		for _, status := range []queentype.AckStatus{queentype.AckCompleted, queentype.AckFailed, queentype.AckDead} {
			q.forgetIDs()
			q.push("0", "abcd")
			p := q.pop(9, "a1 b1 c1 d1")
			q.Want([]any{q.try(p, "ad"), q.cancel("c")}, "[accepted running>finished]")
			q.sweep()
			ended, err := q.CanceledJobs(q.T.Context(), p.LeaseID)
			q.Must(err)
			q.Want([]any{q.canceledUnder(p), ended[0].Completed, ended[1].Completed, q.renewed(p)}, "[acd true false 1]")
			got := acker.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'a', status), *ackOf(p, 'b', queentype.AckCompleted), *ackOf(p, 'c', status)})
			q.Want([]any{got[0].Err, got[0].Dead, got[1].Err, got[2].Err}, []any{nil, false, nil, queentype.ErrJobCanceled})
			q.Must(acker.settle(p, "d", status)) // the lease has ended
			q.Want([]any{q.lag()[1], q.letters()}, "[0 []]")
		}
	}
}

func completeAndFail(q receipts) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	for _, held := range []bool{false, true} {
		for _, status := range []queentype.AckStatus{queentype.AckFailed, queentype.AckRetry, queentype.AckDead} {
			q.forgetIDs()
			q.push("0", "a")
			p := q.pop(9, "a1")
			q.Want(q.try(p, "a"), accepted)
			q.Must(q.settle(p, "a", status))
			q.sweep()
			q.Want([]any{held, q.outcomes("a"), q.letters(), q.rows("dead_letters"), q.unsettled()}, []any{held, "[finished:completed]", "[]", 0, 0})
		}
		q.holdAtOnce()
	}
}

func completeOneCopyOfAnID(q receipts) {
	q.push("0", "aa")
	p := q.pop(9, "a1")
	q.Want(q.try(p, "a"), accepted)
	q.sweep()
	next := q.pop(9, "a1")
	q.Must(q.settle(p, "a", queentype.AckCompleted))
	q.Want(q.lag()[1], 1)
	q.Must(q.settle(next, "a", queentype.AckCompleted))
	q.Want(q.lag()[1], 0)
}

func completeWithCumulativeAcks(q receipts) {
	q.merge(queentype.OptionsPatch{CumulativeAck: new(true)})
	q.push("0", "ab")
	q.Want(q.try(q.pop(9, "a1 b1"), "b"), accepted)
	q.sweep()
	q.Want(q.states("ab"), "a:running:1/0 b:finished")
}

func completeReleasesTheID(q receipts) {
	for id, wide := range map[string]bool{"a": false, "b": true} {
		q.untilCompleted(wide)
		q.Want(q.pushed("0", id), queentype.Queued)
		p := q.pop(9, id+"1")
		a := q.hold(p, id)
		q.Want(q.pushed("0", id), queentype.Duplicate)
		q.Want(a.call("SELECT push($1, $2, $3, '0')", q.name, "7", id), accepted)
		a.commit()
		q.await("the outbox is empty", func() bool { q.runTask("outbox"); return q.Count("outbox_pending") == 0 })
		q.Want(q.pushed("0", id), queentype.Duplicate)
		q.Must(q.settle(p, id, queentype.AckCompleted))
		r := q.popRequest(9)
		r.Wait = time.Minute
		q.Must(q.settle(q.popWith(r, "71"), id, queentype.AckCompleted))
	}
}

// The completed job returns beside the next one with its id, which fails first.
func completeAndGetTheIDTwice(q receipts) {
	q.untilCompleted(false)
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.Want([]any{q.try(p, "a"), q.pushed("0", "a")}, []any{accepted, queentype.Queued})
	q.lose(p)
	again := q.pop(9, "a2")
	q.Want(q.try(again, "a"), completed)
	q.Must(q.settle(again, "a", queentype.AckCompleted))
	next := q.pop(9, "a1")
	q.Want([]any{next.Messages[0].Offset, q.try(next, "a")}, []any{1, accepted})
}

func completeWithBadArguments(q receipts) {
	q.push("0", "a")
	q.push("1", "b")
	r := q.popRequest(1)
	r.Partition = "0"
	p := q.popWith(r, "a1")
	names := strings.NewReplacer("LEASE", "'"+p.LeaseID.String()+"'", "PART", fmt.Sprint(p.PartitionID))
	for call, want := range map[string]string{
		"complete(NULL, PART, 0)": "22023", "complete('', PART, 0)": "22023", "complete('a', PART, 0)": "22023",
		"complete(LEASE, NULL, 0)": "22004", "complete(LEASE, PART, NULL)": "22004",
		"complete(gen_random_uuid()::text, PART, 0)": leaseLost, "complete(LEASE, PART + 1, 0)": leaseLost, "complete(LEASE, -1, 0)": leaseLost,
		"complete(LEASE, PART, 1)": leaseLost, "complete(LEASE, PART, -1)": leaseLost, "complete(LEASE, PART, 9223372036854775807)": leaseLost,
		"complete_batch(LEASE, '{}', '{}')": "22023", "complete_batch(LEASE, NULL, NULL)": "22023", "complete_batch(LEASE, '{PART}', '{0, 1}')": "22023",
		"complete_batch(LEASE, '{{PART}}', '{{0}}')": "22023", "complete_batch(LEASE, '{PART, PART}', '{0, NULL}')": "22004",
		"complete_batch(LEASE, array_fill(PART, '{10001}'), array_fill(0, '{10001}'))": "22023",
		"complete_batch(LEASE, '{PART, -1}', '{0, 0}')":                                leaseLost,
		"complete(upper(LEASE), '" + fmt.Sprint(p.PartitionID) + "', '0')":             accepted,
	} {
		a := q.open(pgx.ReadCommitted)
		q.Want([]any{call, a.call("SELECT " + names.Replace(call))}, []any{call, want})
		_ = a.tx.Rollback(q.T.Context())
	}
	a := q.open(pgx.ReadCommitted)
	q.Want([]any{a.call("SET LOCAL lock_timeout = '7s'"), a.complete(p, "a"), a.call("SELECT 1 / (current_setting('lock_timeout') = '7s')::int")}, []any{accepted, accepted, accepted})
}

func completeSideBySide(q receipts) {
	q.push("0", "abcd")
	p := q.pop(9, "a1 b1 c1 d1")
	attempts := []attempt{q.open(pgx.Serializable), q.open(pgx.Serializable), q.open(pgx.Serializable)}
	q.Must(q.settle(p, "d", queentype.AckCompleted))
	q.Want(q.renewed(p), 1)
	for i, a := range attempts {
		q.Want(a.complete(p, "abc"[i:i+1]), accepted)
	}
	for _, a := range attempts {
		a.commit()
	}
}

// A rollback to a savepoint keeps predicate locks, and the packages call complete after one.
func completeBesideARefusal(q receipts) {
	q.push("0", "abcde")
	p := q.pop(9, "a1 b1 c1 d1 e1")
	q.Must(q.settle(p, "e", queentype.AckCompleted))
	refused, other := q.open(pgx.Serializable), q.open(pgx.Serializable)
	q.Want(q.try(p, "a"), accepted)
	for ids, want := range map[string]string{"a": completed, "ab": inProgress} {
		nested, err := refused.tx.Begin(q.T.Context())
		q.Must(err)
		q.Want(attempt{q, nested}.complete(p, ids), want)
	}
	nested, err := refused.tx.Begin(q.T.Context())
	q.Must(err)
	q.Want(attempt{q, nested}.complete(p, "e"), leaseLost)
	q.Want(q.Count(`pg_locks WHERE mode = 'SIReadLock' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
		AND relation::regclass::text LIKE '%job_receipts%'`), 0)
	q.Want([]any{other.complete(p, "c"), refused.complete(p, "d")}, []any{accepted, accepted})
	other.commit()
	refused.commit()
}

func TestTheSweepRunsByItself(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"by key": func(q topic) {
		q.StartTasks("receipts")
		q.other.StartTasks("receipts")
		r := receipts{jobs: jobs{topic: q}, app: storetest.Pool(q.T, q.DB)}
		q.pushKeyed("abc", "kkl")
		q.Want(r.try(q.popByKey(9, "a1 c1"), "a"), accepted)
		q.elsewhere().popByKey(9, "b1")
	}})
}
