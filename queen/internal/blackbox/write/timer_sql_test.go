package write_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// begin runs sql in an application's transaction, and leaves that open.
func begin(t *testing.T, e enginetest.StoredLog, sql string) pgx.Tx {
	t.Helper()
	tx, err := e.Pool.Begin(t.Context())
	e.Must(err)
	t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) })
	e.Must(enginetest.ErrorOf(tx.Exec(t.Context(), sql)))
	return tx
}

func TestTimerFromSQLFiresOnlyAfterACommit(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	e.Must(begin(t, e, `SELECT schedule('q', 'undone', '0', now())`).Rollback(t.Context()))
	e.Exec(`SELECT schedule('q', 1, '"replaced"', now() + interval '10 years', key => 'old'), schedule('q', 1, '{"n": 1}', '-infinity'),
		schedule('q', 2, '[2]'::jsonb, now(), 77, key => 'k', headers => '{"b": null, "aa": 1}'), schedule_bytes('q', 3, NULL, now(), key => '\xff')`)
	got := enginetest.UntilStored(t, e.Broker, "q", queentype.DefaultPartition, 3)
	e.Want(content(got[0].Key, got[0].Value, got[0].Headers), content(nil, []byte(`{"n": 1}`), nil))
	e.Want(content(got[1].Key, got[1].Value, got[1].Headers), content([]byte("k"), []byte("[2]"), []queentype.Header{{Key: "aa", Value: []byte("1")}, {Key: "b"}}))
	e.Want(content(got[2].Key, got[2].Value, got[2].Headers), content([]byte{0xff}, nil, nil))
	e.Want([]string{string(got[0].TransactionID), string(got[1].TransactionID), string(got[2].TransactionID)}, []any{got[0].ID, 77, got[2].ID})
	e.Want(e.Count("timers"), 0)
}

func TestDelayedJobKeepsItsFirstPayloadAndTime(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	schedule := func(key, id, payload string, delay time.Duration) queentype.TimerResult {
		got, err := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: key, ID: []byte(id), Payload: []byte(payload), Delay: delay}})
		e.Must(err)
		return got[0]
	}
	first := schedule("queen-job:7", "7", "first", time.Hour)
	begin(t, e, `SELECT schedule('q', 'queen-job:7', '2', now() + interval '1 day', '7')`) // stays open, but locks nothing
	again := schedule("queen-job:7", "7", "third", 2*time.Hour)
	e.Want([]any{again.Status, again.DeliverAt, again.MessageID}, []any{queentype.TimerUnchanged, first.DeliverAt, first.MessageID})
	e.Want(string(schedule("queen-job:7", "another id", "fourth", time.Minute).ID), "7")
	e.Want(e.Count("timers WHERE payload = 'first'"), 1)

	enginetest.PushOne(t, e.Broker, "q", "8") // is a duplicate for an hour
	e.Want(schedule("queen-job:8", "8", "stores nothing", 30*time.Minute).Duplicate, true)
	e.Want(e.Count("timers WHERE txn = '8'"), 0)
	e.Exec(`SELECT schedule('q', 'queen-job:8', '"SQL cannot know"', now() + interval '30 minutes', '8')`)
	late := schedule("queen-job:8", "8", "after the window", 2*time.Hour)
	e.Want([]any{late.Status, late.Duplicate}, []any{queentype.TimerRescheduled, false})
	e.Want(schedule("queen-job:8", "8", "still later", 3*time.Hour).Status, queentype.TimerUnchanged)

	schedule("job:7", "7", "another key", time.Hour)
	e.Want(schedule("job:7", "7", "another key", time.Hour).Status, queentype.TimerRescheduled)
	for range 2 {
		e.Must(enginetest.ErrorOf(e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "queen-job:9", Payload: []byte("9"), Every: time.Hour}})))
	}
	e.Want(e.Count("timers WHERE payload = '9'"), 1)
}

func TestMissingJobNamesTheTimerOfItsPartition(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.PushOne(t, e.Broker, "q", "other")
	e.Exec(`SELECT schedule('q', 'in-' || p, '1', now() + interval '1 day', '7', p) FROM unnest('{a,b}'::text[]) p`)
	for partition, want := range map[string]string{"a": "timer cancel q in-a", "b": "timer cancel q in-b", "": "timer list q", "c": ""} {
		_, err := e.CancelJob(t.Context(), queentype.JobRef{Queue: "q", ID: []byte("7"), Partition: partition})
		if got := regexp.MustCompile(`timer (cancel q [\w-]+|list q)`).FindString(fmt.Sprint(err)); err == nil || got != want {
			t.Errorf("partition %q: %v; want the advice %q", partition, err, want)
		}
	}
}

//tier:gate
func TestRefusedTimerFromSQLStaysWithItsReason(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.CreateTopic(t, e.Broker, "t", 1)
	e.Exec(`SELECT schedule('t', 'plain', '1', now(), partition_name => '0'), schedule('t', 'keyed', '2', now(), partition_name => '0', key => 'k');
		UPDATE timers SET partition = '1' -- as if the topic had been created after them`)
	poll.Until(t, "both timers have failed", func() bool { return e.Count("timer_info WHERE attempts > 0 AND last_error LIKE '%partition%'") == 2 })
	e.Want(e.Count("timers WHERE due_at = '-infinity' AND keyed_due_at > deliver_at + interval '0.9 s'"), 1)
	e.Must(enginetest.ErrorOf(e.AddPartitions(t.Context(), "t", 2, false)))
	enginetest.UntilStored(t, e.Broker, "t", "1", 2)
}

//tier:gate
func TestTimersHeldByAnOpenTransactionDelayNoOthers(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]string{
		"cancelled": `cancel_timer('q', n)`,
		"replaced":  `schedule('q', n, '2', now() + interval '1 day')`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := enginetest.StoredLog{T: t}
			db := storetest.Isolated(t)
			e.Pool = storetest.Pool(t, db)
			e.Exec(`SELECT schedule('q', n, '1', now(), key => NULLIF(n % 2, 0)::text) FROM generate_series(1, 100) n`)
			tx := begin(t, e, `SELECT `+call+` FROM generate_series(1, 100) n`)
			e.Exec(`SELECT schedule('q', 'free', '3', now(), partition_name => 'free')`)

			e.Broker = enginetest.Open(t, db).StartTasks("timers")
			enginetest.UntilStored(t, e.Broker, "q", "free", 1)
			e.Want(e.Count("timers"), 100)
			e.Must(tx.Rollback(t.Context()))
			enginetest.UntilStored(t, e.Broker, "q", queentype.DefaultPartition, 100)
		})
	}
}

//tier:gate
func TestRequestForAHeldTimerFailsWithTheCauseAndBlocksNoPush(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	enginetest.PushOne(t, e.Broker, "q", "first")
	tx := begin(t, e, `SELECT schedule('q', 'held', '1', now() + interval '1 day')`)
	// Each request has a free timer of its own. A shared one could be locked by the other request.
	ops := func(free string) []queentype.TimerOp {
		return []queentype.TimerOp{{Queue: "q", Key: free, Payload: []byte("1"), Delay: time.Hour}, {Queue: "q", Key: "held", Payload: []byte("2"), Delay: time.Hour}}
	}
	both := queentype.Transaction{Timers: ops("a"), Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "in", "1"))}}
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	errs := make(chan error, 2)
	go func() { errs <- enginetest.ErrorOf(e.Timers(ctx, ops("b"))) }()
	go func() { errs <- enginetest.ErrorOf(e.Transact(ctx, both)) }()
	enginetest.PushOne(t, e.Broker, "q", "beside")
	for range 2 {
		if err := <-errs; !errors.Is(err, queentype.ErrUnavailable) || !strings.Contains(err.Error(), `timer "held" of queue "q" is locked`) {
			t.Errorf("%v, want the name of the locked timer", err)
		}
	}
	e.Want(e.Count("timers"), 0)
	e.Must(tx.Commit(t.Context()))
	e.Want(enginetest.Transact(t, e.Broker, both).Timers[1].Status, queentype.TimerRescheduled)
}

//tier:gate
func TestCancelFromSQLReportsWhetherItWon(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.OpenStoredLog(t, db), enginetest.Open(t, storetest.Open(t, db))
	e.StartTasks("timers")
	other.StartTasks("timers")
	enginetest.PushOne(t, other, "q", "first")
	won := map[string]bool{"first": false}
	for round := range 10 {
		e.Exec(`SELECT schedule('q', n, '1', now(), $1 * 100 + n) FROM generate_series(1, 20) n`, round)
		go func() { _, _ = timer.FireDue(t.Context(), e.Scheduler) }()
		for n := 1; n <= 20; n++ {
			var id string
			var cancelled bool
			e.Must(e.Pool.QueryRow(t.Context(), `SELECT ($1::int * 100 + $2::int)::text, cancel_timer('q', $2::int)`, round, n).Scan(&id, &cancelled))
			won[id] = cancelled
		}
	}
	stored := map[string]bool{}
	for _, m := range enginetest.UntilStored(t, other, "q", queentype.DefaultPartition, e.Count("log_txns")) {
		stored[string(m.TransactionID)] = true
	}
	for id, cancelled := range won {
		if cancelled == stored[id] {
			t.Errorf("timer %s: cancelled is %v and stored is %v", id, cancelled, stored[id])
		}
	}
}

func TestCancelWithAnOldSnapshotFailsInsteadOfMissingATimer(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	tx := begin(t, e, `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT cancel_timer('q', 'absent')`)
	e.Exec(`SELECT schedule('q', 'newer', '1', now() + interval '1 day')`)
	var left int
	e.Must(tx.QueryRow(t.Context(), `SELECT count(*) FROM timers`).Scan(&left))
	e.Want(left, 0)
	if _, err := tx.Exec(t.Context(), `SELECT cancel_timer('q', 'newer')`); err == nil || !strings.Contains(err.Error(), "40001") {
		t.Errorf("%v, want a serialization failure", err)
	}
}
