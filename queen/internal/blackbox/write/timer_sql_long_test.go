//go:build long

package write_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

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
