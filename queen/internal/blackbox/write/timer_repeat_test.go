//go:build long

package write_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// repeater tests the repeating timer k of queue q.
type repeater struct{ enginetest.StoredLog }

func openRepeater(t *testing.T, db *store.DB, options queentype.OptionsPatch) repeater {
	t.Helper()
	r := repeater{enginetest.OpenStoredLog(t, db)}
	r.StartTasks("timers")
	r.Must(enginetest.ErrorOf(r.Configure(t.Context(), "q", options)))
	return r
}

// noDedup lets a test see an occurrence that is stored twice.
var noDedup = queentype.OptionsPatch{DedupWindowSeconds: new(0)}

func repeatEvery(every time.Duration, payload string) queentype.TimerOp {
	return queentype.TimerOp{Queue: "q", Key: "k", Payload: []byte(payload), Every: every}
}

func repeatAt(cron string) queentype.TimerOp {
	return queentype.TimerOp{Queue: "q", Key: "k", Payload: []byte("1"), Cron: cron}
}

func (r repeater) declare(o queentype.TimerOp) queentype.TimerResult {
	r.T.Helper()
	return enginetest.Schedule(r.T, r.Broker, o)[0]
}

func (r repeater) timer() queentype.PendingTimer {
	r.T.Helper()
	got, found, err := r.Timer(r.T.Context(), "q", "k")
	r.Must(err)
	r.Want(found, true)
	return got
}

// age moves the timer back, as if that much time had passed.
func (r repeater) age(by time.Duration) {
	r.T.Helper()
	r.Exec(`UPDATE timers SET deliver_at = deliver_at - $1::interval, keyed_due_at = keyed_due_at - $1::interval WHERE timer_key = 'k'`, by)
}

// fire ages the timer, waits until it has moved, and returns it.
func (r repeater) fire(age time.Duration) queentype.PendingTimer {
	r.T.Helper()
	before := r.timer()
	r.age(age)
	poll.Until(r.T, "the timer has moved", func() bool {
		_, _ = timer.FireDue(r.T.Context(), r.Scheduler) // without waiting for the poll
		return r.timer().MessageID != before.MessageID
	})
	return r.timer()
}

func (r repeater) stored(n int) []queentype.StoredMessage {
	r.T.Helper()
	return enginetest.UntilStored(r.T, r.Broker, "q", queentype.DefaultPartition, n)
}

// commitAgainst commits tx once the statement sql waits for it, and lets that finish.
func (r repeater) commitAgainst(tx pgx.Tx, sql string) {
	r.T.Helper()
	done := make(chan error, 1)
	go func() { done <- enginetest.ErrorOf(r.Pool.Exec(r.T.Context(), storetest.SQL(sql))) }()
	poll.Until(r.T, "the statement waits", func() bool {
		return r.Count("pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'") > 0
	})
	r.Must(tx.Commit(r.T.Context()), <-done)
}

func dueOf(t *testing.T, m *queentype.StoredMessage) time.Time {
	t.Helper()
	last := m.Headers[len(m.Headers)-1]
	due, err := time.Parse(time.RFC3339, string(last.Value))
	if last.Key != "queen-due-at" || err != nil {
		t.Fatalf("headers %q: %v", m.Headers, err)
	}
	return due
}

// Half of the timers are declared again all the time, with a new payload.
func TestEachOccurrenceIsStoredOnceOnManyBrokers(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	brokers := []*enginetest.Broker{r.Broker, enginetest.Open(t, storetest.Open(t, r.DB)), enginetest.Open(t, storetest.Open(t, r.DB))}
	for _, b := range brokers {
		b.StartTasks("timers")
	}
	const timers = 80 // more than two batches, so the queue is isolated
	ops := make([]queentype.TimerOp, timers)
	for i := range ops {
		ops[i] = queentype.TimerOp{Queue: "q", Key: fmt.Sprint(i), RecordKey: fmt.Append(nil, i), Payload: []byte("0"), Every: time.Second}
	}
	first := enginetest.Schedule(t, r.Broker, ops...)
	round := 0
	poll.Until(t, "three seconds of occurrences have fired", func() bool {
		round++
		i := round * 2 % timers
		ops[i].Payload = fmt.Append(nil, round)
		enginetest.Schedule(t, brokers[round%3], ops[i], ops[i+1])
		return enginetest.Query[bool](t, r.DB, `SELECT min(deliver_at) > $1 FROM timers`, first[0].DeliverAt.Add(3*time.Second))
	})
	for i := range ops {
		ops[i] = queentype.TimerOp{Queue: "q", Key: ops[i].Key, Cancel: true}
	}
	cancelled := enginetest.Schedule(t, r.Broker, ops...)
	byTimer, ids := map[string][]queentype.StoredMessage{}, map[string]bool{}
	for _, m := range r.stored(enginetest.Query[int](t, r.DB, `SELECT sum(end_offset)::int FROM partition_info`)) {
		byTimer[string(m.Key)], ids[string(m.TransactionID)] = append(byTimer[string(m.Key)], m), true
		r.Want(len(ids), m.Offset+1)
	}
	for i := range ops {
		// Each due time is the one that the previous firing set: the first in step after that firing's poll.
		earliest, latest := first[i].DeliverAt, first[i].DeliverAt
		wantNext := func(due time.Time) {
			if due.Before(earliest) || due.After(latest) || due.Sub(earliest)%time.Second != 0 {
				t.Fatalf("timer %d is due at %v, want whole seconds from %v, up to %v", i, due, earliest, latest)
			}
		}
		for _, m := range byTimer[ops[i].Key] {
			due := dueOf(t, &m)
			wantNext(due)
			r.Want(m.CreatedAt.Before(due), false)
			earliest, latest = due.Add(time.Second), m.CreatedAt.Add(time.Second)
		}
		wantNext(cancelled[i].DeliverAt)
	}
}

func TestOneMessageStandsForMissedOccurrences(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	// Neither has a time within the next 11 hours.
	for i, o := range []queentype.TimerOp{repeatEvery(24*time.Hour, "1"), repeatAt(fmt.Sprintf("0 %d * * *", (time.Now().UTC().Hour()+12)%24))} {
		declared := r.declare(o)
		moved := r.fire(10 * 24 * time.Hour)
		m := r.stored(i + 1)[i]
		r.Want([]any{m.ID, string(m.TransactionID), dueOf(t, &m)}, []any{declared.MessageID, string(declared.ID), declared.DeliverAt.UTC().AddDate(0, 0, -10)})
		r.Want([]any{moved.DeliverAt.UTC(), moved.Repeat.Next[4], string(moved.ID)}, []any{declared.DeliverAt.UTC(), declared.Repeat.Next[4], moved.MessageID})
	}
}

func TestDeclaringATimerAgain(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	first := r.declare(repeatEvery(time.Hour, "1"))
	held := begin(t, r.StoredLog, `SELECT FROM timers FOR NO KEY UPDATE`) // as a firing does
	same := r.declare(repeatEvery(time.Hour, "1"))
	r.Must(held.Rollback(t.Context()))
	r.Want([]any{first.Status, same.Status, same.DeliverAt, same.MessageID, same.ID}, []any{"scheduled", "unchanged", first.DeliverAt, first.MessageID, first.ID})

	r.age(time.Minute)
	payload := r.declare(repeatEvery(time.Hour, "2"))
	r.Want([]any{payload.Status, payload.DeliverAt, string(r.timer().Payload)}, []any{"rescheduled", first.DeliverAt.Add(-time.Minute), 2})
	slower := r.declare(repeatEvery(5*time.Hour, "2"))
	r.Want(slower.DeliverAt.Before(first.DeliverAt.Add(4*time.Hour)), false)

	// The occurrence is due, but has not fired, when the schedule changes.
	r.Exec(`UPDATE timers SET deliver_at = '2020-02-03 04:05Z'`)
	r.declare(repeatAt("0 0 29 2 *"))
	r.Want(dueOf(t, &r.stored(1)[0]), "2020-02-03 04:05:00 +0000 UTC")
	r.Want(r.timer().DeliverAt.UTC().Format("01-02 15:04"), "02-29 00:00")
	r.Want(r.Count(`timers WHERE to_timestamp(encode(headers[3], 'escape')::float8) BETWEEN now() - interval '1 hour' AND now()`), 1)
	r.Want(r.declare(repeatAt(" 0 0  29 2 *")).Status, "unchanged")

	// The clock has gone back since the timer fired.
	r.Exec(`UPDATE timers SET headers[3] = extract(epoch FROM '2099-01-01 00:00Z'::timestamptz)::text::bytea`)
	r.Want(r.declare(repeatAt("@daily")).DeliverAt.UTC(), "2099-01-02 00:00:00 +0000 UTC")

	r.Exec(`SELECT schedule('q', 'k', '3', now())`)
	enginetest.UntilFired(t, r.Broker, "q")
	r.Want(len(r.stored(2)[1].Headers), 0)
}

// The old schedule fires between the broker's reading of the clock and its call.
func TestChangedScheduleSkipsATimeThatHasJustFired(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	r.declare(repeatEvery(time.Hour, "1"))
	now := time.Now().Truncate(time.Second).UTC()
	op := store.TimerOp{Op: "schedule", Queue: "q", Key: "k", Repeat: []byte(`{"cron":"@daily"}`), Times: []time.Time{now}}
	if _, err := r.DB.Timers(t.Context(), [16]byte{1}, []store.TimerOp{op}); err == nil || !strings.Contains(err.Error(), "have passed") {
		t.Errorf("with only a past time: %v", err)
	}
	op.Times = append(op.Times, now.Add(time.Hour), now.Add(2*time.Hour))
	r.Must(enginetest.ErrorOf(r.DB.Timers(t.Context(), [16]byte{2}, []store.TimerOp{op})))
	r.Want(r.timer().DeliverAt.UTC(), op.Times[1])
}

func TestConcurrentFirstDeclarationsAgree(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	const declare = `SELECT timer_declare('q', 'k', NULL, NULL, '%s', NULL, NULL, 1, 1, '{"cron":"@yearly"}', NULL, '{%s}', NULL)`
	first := begin(t, r.StoredLog, storetest.SQL(fmt.Sprintf(declare, "1", "2099-01-01 00:00Z")))
	r.commitAgainst(first, fmt.Sprintf(declare, "2", "2100-01-01 00:00Z"))
	r.Want([]any{string(r.timer().Payload), r.timer().DeliverAt.UTC()}, "[2 2099-01-01 00:00:00 +0000 UTC]")
}

func TestOccurrenceIsStoredOnceWhenTheResponseIsLost(t *testing.T) {
	t.Parallel()
	link, db := enginetest.OpenThroughProxy(t)
	r := openRepeater(t, db, noDedup)
	declared := r.declare(repeatEvery(time.Hour, "fired-and-lost"))
	link.Lose("fired-and-lost")
	r.Want(r.fire(time.Hour).DeliverAt, declared.DeliverAt)
	r.fire(2 * time.Hour)
	got := r.stored(2)
	r.Want([]any{link.Count(), got[0].ID, dueOf(t, &got[0]).Sub(dueOf(t, &got[1]))}, []any{1, declared.MessageID, time.Hour})
}

// A firing call reaches PostgreSQL only after its broker has given up, and the timer has changed.
func TestLateFiringChangesNothing(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]queentype.TimerOp{
		"fired":     repeatEvery(time.Hour, "held-up"),
		"replaced":  repeatEvery(time.Hour, "new"),
		"cancelled": {Queue: "q", Key: "k", Cancel: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			link, db := enginetest.OpenThroughProxy(t)
			r := openRepeater(t, db, noDedup)
			r.declare(repeatEvery(time.Hour, "held-up"))
			deliver := link.Delay(t, "held-up")
			r.age(time.Hour)
			poll.Until(t, "the call is held up", func() bool { return link.Count() == 1 })
			r.declare(change)
			poll.Until(t, "no timer is due", func() bool { return r.Count("timers WHERE keyed_due_at < now()") == 0 })
			r.Must(r.Close(t.Context()))
			r.age(time.Hour) // so that only its message id protects the next occurrence
			const state = `SELECT concat((SELECT count(*) FROM log_segments), (SELECT t::text FROM timers t))`
			before := enginetest.Query[string](t, db, state)
			deliver()
			r.Want(enginetest.Query[string](t, db, state), before)
		})
	}
}

func TestOccurrencesHaveTheirOwnIDsDespiteADedupSource(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), queentype.OptionsPatch{DedupSource: new("key"), DedupWindowSeconds: new(86400)})
	o := repeatEvery(time.Hour, "1")
	o.RecordKey, o.Headers = []byte("key"), []queentype.Header{{Key: "h", Value: []byte("v")}}
	r.Want(r.declare(o).Duplicate, false)
	r.Want(r.declare(o).Status, "unchanged")
	r.fire(time.Hour)
	r.fire(time.Hour)
	for _, m := range r.stored(2) {
		r.Want([]any{string(m.TransactionID), string(m.Key), m.Headers[0], len(m.Headers)}, []any{m.ID, "key", o.Headers[0], 2})
	}
	o.ID = []byte("fixed")
	o.Every = 25 * time.Hour
	r.Want([]any{r.declare(o).Duplicate, string(r.timer().ID), r.timer().Headers, string(pending(t, r.Broker, "q")[0].ID)}, []any{false, "fixed", o.Headers, "fixed"})
}

func TestRepeatingTimerWhoseIDWouldDropOccurrencesIsRefused(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	for _, o := range []queentype.TimerOp{repeatEvery(time.Second, "1"), repeatEvery(time.Hour, "1"), repeatAt("0 1,3,5,7,9,11,13,14 * * *")} {
		o.ID = []byte("fixed")
		_, err := e.Timers(t.Context(), []queentype.TimerOp{o})
		if !errors.Is(err, queentype.ErrInvalidRequest) || !strings.Contains(err.Error(), "queen queue set q dedupUntil=completed") {
			t.Errorf("every %v, cron %q: %v", o.Every, o.Cron, err)
		}
	}
}

func TestRunsWithAFixedIDDoNotOverlap(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), queentype.OptionsPatch{DedupUntilCompleted: new(true), DedupWindowSeconds: new(86400)})
	o := repeatEvery(time.Hour, "1")
	o.ID = []byte("report")
	declared := r.declare(o)
	r.Want(declared.Duplicate, false)
	r.fire(time.Hour)
	r.stored(1)
	running := enginetest.PopBatch(t, r.Broker, queentype.PopRequest{Queue: "q", Batch: 1})
	r.Want(r.fire(time.Hour).DeliverAt, declared.DeliverAt)
	r.stored(1)
	enginetest.AckAll(t, r.Broker, running, queentype.AckCompleted)
	r.fire(time.Hour)
	r.Want(string(r.stored(2)[1].TransactionID), "report")
}

func TestRepeatingTimerThatCannotFireStaysAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]string{
		"Mars/Olympus":    `headers[1] = '{"cron":"@daily","timeZone":"Mars/Olympus"}'`,
		"matches no date": `headers[1] = '{"cron":"0 0 30 2 *"}'`,
		"jitter":          `headers[1] = '{"everyNs":3600000000000,"jitter":1}'`,
		"maxMessageBytes": `payload = repeat('x', 5000)::bytea`,
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			r := openRepeater(t, storetest.Isolated(t), queentype.OptionsPatch{MaxMessageBytes: new(4096)})
			declared := r.declare(repeatEvery(time.Hour, "1"))
			r.Exec(`UPDATE timers SET ` + change)
			r.age(3 * time.Hour)
			r.Exec(`SELECT schedule('q', 'other', '2', now())`)
			r.Want(valuesOf(r.stored(1)), "[2]")
			poll.Until(t, "it has failed", func() bool { return r.Count("timer_info WHERE last_error LIKE '%"+reason+"%'") == 1 })
			r.Want(strings.Contains(r.timer().LastError, reason), true)

			r.Exec(`UPDATE timers SET headers[1] = '{"everyNs":3600000000000}', payload = '1'`)
			r.Want(dueOf(t, &r.stored(2)[1]), declared.DeliverAt.UTC().Add(-3*time.Hour))
			moved := r.timer()
			r.Want([]any{moved.DeliverAt, moved.Attempts, moved.LastError}, []any{declared.DeliverAt, 0, ""})
		})
	}
}

func TestRepeatingTimerEndsWithItsQueue(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), noDedup)
	r.declare(repeatEvery(time.Hour, "1"))
	r.fire(time.Hour)
	r.Must(enginetest.ErrorOf(r.DeleteQueue(t.Context(), queentype.QueueRef{Name: "q"})))
	r.Want(r.Count("timers"), 0)
}

func TestOnlyACommittedTransactionStoresARepeatingTimer(t *testing.T) {
	t.Parallel()
	r := openRepeater(t, storetest.Isolated(t), queentype.OptionsPatch{})
	enginetest.PushOne(t, r.Broker, "q", "a")
	r.declare(queentype.TimerOp{Queue: "q", Key: "once", Payload: []byte("1"), Delay: time.Hour})
	tx := queentype.Transaction{Timers: []queentype.TimerOp{repeatAt("@yearly")}, Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}}
	r.Want([]any{enginetest.Transact(t, r.Broker, tx).Reason, r.Count("timers")}, []any{queentype.RollbackDuplicate, 1})
	tx.Operations = nil
	got := enginetest.Transact(t, r.Broker, tx).Timers[0]
	r.Want([]any{got.DeliverAt.UTC().YearDay(), got.Repeat.TimeZone, r.Count("timers")}, []any{1, "UTC", 2})
}

func TestBadRepeatingTimersAreRefused(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for want, change := range map[string]func(*queentype.TimerOp){
		"combined with a delay": func(o *queentype.TimerOp) { o.Delay = time.Second },
		"or a due time":         func(o *queentype.TimerOp) { o.DeliverAt = time.Now() },
		"sets the header":       func(o *queentype.TimerOp) { o.Headers = []queentype.Header{{Key: "queen-due-at"}} },
		"the broker adds":       func(o *queentype.TimerOp) { o.Headers = make([]queentype.Header, queentype.HeadersMax) },
		"only to cron":          func(o *queentype.TimerOp) { o.Every, o.TimeZone = 0, "UTC" },
	} {
		o := repeatEvery(time.Hour, "1")
		change(&o)
		if _, err := e.Timers(t.Context(), []queentype.TimerOp{o}); !errors.Is(err, queentype.ErrInvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
