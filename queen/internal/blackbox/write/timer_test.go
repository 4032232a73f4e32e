package write_test

import (
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// pending lists a queue's timers.
func pending(t *testing.T, e *enginetest.Broker, queue string) []queentype.PendingTimer {
	t.Helper()
	page, more, err := e.ListTimers(t.Context(), queue, "", 0, false, nil)
	if err != nil || more {
		t.Fatal(err, more)
	}
	return page
}

// The open transaction stands for a broker that has claimed one timer, and has yet to lock its partition.
func TestTimerDoesNotOvertakeOneThatAnotherBrokerHasClaimed(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.StoredLog{T: t, Pool: storetest.Pool(t, db)}
	e.Exec(`SELECT schedule('q', 9 - n, n::text, now(), partition_name => CASE WHEN n < 5 THEN 'a' ELSE 'b' END) FROM generate_series(1, 5) n`)
	e.Exec(`UPDATE timers SET due_at = now() - timer_key::integer * interval '1 second'`)
	claim := begin(t, e, `SELECT FROM timers WHERE payload = '2' FOR NO KEY UPDATE`)

	e.Broker = enginetest.Open(t, db).StartTasks("timers")
	enginetest.UntilStored(t, e.Broker, "q", "b", 1)
	e.Want(valuesOf(enginetest.UntilStored(t, e.Broker, "q", "a", 1)), "[1]")
	e.Must(claim.Rollback(t.Context()))
	e.Want(valuesOf(enginetest.UntilStored(t, e.Broker, "q", "a", 4)), "[1 2 3 4]")
}

func TestTimersAreReplacedCancelledAndListed(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	later := func(key, id string) queentype.TimerOp {
		return queentype.TimerOp{Queue: "q", Key: key, ID: []byte(id), Payload: []byte(id), Delay: time.Hour}
	}
	got := enginetest.Schedule(t, e, later("b", "1"), later("a/x", "2"), later("b", "3"), later("c", "4"), queentype.TimerOp{Queue: "q", Key: "d", Cancel: true})
	var status []queentype.TimerStatus
	for _, r := range got {
		status = append(status, r.Status)
	}
	if want := []queentype.TimerStatus{queentype.TimerScheduled, queentype.TimerScheduled, queentype.TimerRescheduled, queentype.TimerScheduled, queentype.TimerAbsent}; !slices.Equal(status, want) {
		t.Fatalf("%v, want %v", status, want)
	}
	one, found, err := e.Timer(t.Context(), "q", "b")
	if err != nil || !found || string(one.Payload) != "3" || one.MessageID != got[2].MessageID || !one.DeliverAt.Equal(got[2].DeliverAt) {
		t.Errorf("timer b: %+v %v %v, want the second schedule, %+v", one, found, err, got[2])
	}
	page, more, err := e.ListTimers(t.Context(), "q", "a/x", 1, false, nil)
	if err != nil || !more || len(page) != 1 || page[0].Key != "b" {
		t.Errorf("after a/x: %+v %v %v, want b and more", page, more, err)
	}
	if r := enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "b", Cancel: true})[0]; r.Status != queentype.TimerCancelled || !r.DeliverAt.Equal(got[2].DeliverAt) {
		t.Errorf("cancelled: %+v", r)
	}
	if r := enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "b", Cancel: true})[0]; r.Status != queentype.TimerAbsent {
		t.Errorf("cancelled twice: %+v", r)
	}
	if _, found, err := e.Timer(t.Context(), "q", "b"); found || err != nil {
		t.Errorf("timer b: %v, %v; want none", found, err)
	}
	// Made due by its next schedule.
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "c", Payload: []byte("now"), Delay: -time.Hour})
	if m := enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 1)[0]; string(m.Value) != "now" || string(m.TransactionID) != m.ID.String() {
		t.Errorf("%+v, want the last scheduled message, with its message id as transaction id", m)
	}
	if left := pending(t, e, "q"); len(left) != 1 || left[0].Key != "a/x" {
		t.Errorf("%+v are left, want a/x", left)
	}
}

// The queue's dedup window applies to timers.
func TestTimerWithADuplicateIDStoresNothing(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	enginetest.PushOne(t, e, "q", "a")
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "1", ID: []byte("a"), Payload: []byte("2")}, queentype.TimerOp{Queue: "q", Key: "2", ID: []byte("b"), Payload: []byte("3")},
		queentype.TimerOp{Queue: "q", Key: "3", ID: []byte("b"), Payload: []byte("4")})
	enginetest.UntilFired(t, e, "q")
	if got := enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 2); string(got[0].TransactionID) != "a" || string(got[1].TransactionID) != "b" {
		t.Errorf("%+v, want a and one b", got)
	}
}

func TestPendingTimerSaysWhetherItWillBeADuplicate(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	duplicate := func(key string) bool {
		pending, _, err := e.Timer(t.Context(), "q", key)
		e.Must(err)
		return pending.Duplicate
	}
	e.Exec(`SELECT schedule('q', 'soon', '1', now() + interval '30 minutes', 'a'), schedule('q', 'late', '1', now() + interval '2 hours', 'a'),
		schedule('q', 'other', '1', now() + interval '30 minutes', 'b')`)
	e.Want(duplicate("soon"), false)
	enginetest.PushOne(t, e.Broker, "q", "a")
	e.Want([]bool{duplicate("soon"), duplicate("late"), duplicate("other")}, "[true false false]")
	e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupMaxIDs: new(int64(1000))})))
	e.Want(duplicate("soon"), false) // later pushes may release the id
}

// The loop sleeps until the next timer is due, but at most for the poll interval.
func TestTimerPollsWhenTheNextIsDue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	if wait, err := timer.FireDue(t.Context(), e.Scheduler); err != nil || wait != timer.PollInterval {
		t.Errorf("nothing there: %v, %v; want %v", wait, err, timer.PollInterval)
	}
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "1", Payload: []byte("x"), Delay: time.Hour})
	if wait, err := timer.FireDue(t.Context(), e.Scheduler); err != nil || wait != timer.PollInterval {
		t.Errorf("in an hour: %v, %v; want %v", wait, err, timer.PollInterval)
	}
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "2", Payload: []byte("x"), Delay: timer.PollInterval / 2})
	if wait, err := timer.FireDue(t.Context(), e.Scheduler); err != nil || wait > timer.PollInterval/2 && len(pending(t, e, "q")) == 2 {
		t.Errorf("soon: %v, %v; want at most %v", wait, err, timer.PollInterval/2)
	}
	enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 1)
}

// A timer refers to its queue by name and recreates it.
func TestTimerOutlivesItsQueue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	enginetest.PushOne(t, e, "q", "a")
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "k", Payload: []byte("later"), Delay: time.Hour})
	if _, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "q"}); err != nil {
		t.Fatal(err)
	}
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "k", Payload: []byte("now"), Delay: -1})
	if m := enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 1)[0]; string(m.Value) != "now" {
		t.Errorf("%+v", m)
	}
}
