package write_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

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

// Every timer becomes one message with its assigned id, never early, with any dedup
// window.
//
//tier:gate
func TestTimersFireOnceOnManyBrokers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	brokers := []*enginetest.Broker{enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db)), enginetest.Open(t, storetest.Open(t, db))}
	for _, b := range brokers {
		b.StartTasks("timers")
	}
	zero := 0
	if _, err := brokers[0].Configure(t.Context(), "off", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	type promise struct {
		id  uuid.UUID
		due time.Time
	}
	promised := map[string]promise{}
	const each = 30
	for i := range 3 * each {
		o := queentype.TimerOp{
			Queue: []string{"wide", "off", "wide"}[i%3], Partition: []string{"", "", "p"}[i%3], Key: fmt.Sprint("t", i),
			ID: fmt.Append(nil, "id-", i), Payload: fmt.Append(nil, i), Delay: time.Duration(i%4-1) * 100 * time.Millisecond,
		}
		got := enginetest.Schedule(t, brokers[i%len(brokers)], o)[0]
		if got.Status != queentype.TimerScheduled || string(got.ID) != string(o.ID) {
			t.Fatalf("scheduled: %+v", got)
		}
		promised[string(o.ID)] = promise{got.MessageID, got.DeliverAt}
	}
	enginetest.UntilFired(t, brokers[0], "wide")
	enginetest.UntilFired(t, brokers[0], "off")
	for _, at := range [][2]string{{"wide", queentype.DefaultPartition}, {"off", queentype.DefaultPartition}, {"wide", "p"}} {
		for i, m := range enginetest.UntilStored(t, brokers[1], at[0], at[1], each) {
			p, known := promised[string(m.TransactionID)]
			if !known || m.ID != p.id || m.Offset != int64(i) || string(m.Value) != string(m.TransactionID[3:]) {
				t.Errorf("%s/%s: %+v, want the id %v that was promised", at[0], at[1], m, p.id)
			}
			if m.CreatedAt.Before(p.due.Truncate(time.Microsecond)) {
				t.Errorf("%s fired at %v, before %v", m.TransactionID, m.CreatedAt, p.due)
			}
			delete(promised, string(m.TransactionID))
		}
	}
	for _, e := range brokers {
		if s := e.DedupCache.Stats(); s.Contradictions != 0 {
			t.Errorf("the dedup cache saw %d contradictions", s.Contradictions)
		}
	}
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

//tier:gate
func TestTimersKeepTheirOrderOnManyBrokers(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	for range 2 {
		enginetest.Open(t, storetest.Open(t, e.DB)).StartTasks("timers")
	}
	// All brokers wake for each burst of 20.
	e.Exec(`SELECT schedule('q', 9999 - n, n::text, now() + interval '1 hour', partition_name => (n % 2)::text) FROM generate_series(1000, 1999) n`)
	e.Exec(`UPDATE timers SET due_at = now() + (9999 - timer_key::integer - 800) / 20 * interval '60 ms' - timer_key::integer * interval '1 microsecond'`)
	for _, partition := range []string{"0", "1"} {
		if got := valuesOf(enginetest.UntilStored(t, e.Broker, "q", partition, 500)); !slices.IsSorted(got) {
			t.Errorf("partition %s has %v", partition, got)
		}
	}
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

//tier:gate
func TestRejectedTimerIsPostponedWithAReason(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers")
	limit := func(n int) {
		t.Helper()
		if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{MaxMessageBytes: &n}); err != nil {
			t.Fatal(err)
		}
	}
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "large", Payload: []byte(strings.Repeat("x", queentype.MessageBytesMin+1)), Delay: time.Hour})
	limit(queentype.MessageBytesMin)
	storetest.NewClock(t, e.DB).Advance(time.Hour)
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "small", Payload: []byte("x"), Delay: -1})
	enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 1)
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for {
		one, found, err := e.Timer(ctx, "q", "large")
		if err != nil || !found {
			t.Fatalf("%v, %v; want it to stay", found, err)
		}
		if one.Attempts > 0 {
			if !strings.Contains(one.LastError, "maxMessageBytes") {
				t.Errorf("%+v, want a failure reason", one)
			}
			break
		}
	}
	limit(queentype.DefaultMaxMessageBytes)
	enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 2)
	enginetest.UntilFired(t, e, "q")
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

// The queue has no dedup window, so only the SQL call can prevent a second firing.
//
//tier:gate
func TestTimerFiresOnceWhenTheResponseIsLost(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db).StartTasks("timers")
	zero := 0
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	got := enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "lost", Payload: []byte("fired-and-lost"), Delay: time.Hour})
	l.Lose("fired-and-lost") // the firing carries the payload as it is
	storetest.NewClock(t, db).Advance(time.Hour)
	enginetest.UntilFired(t, e, "q")
	m := enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 1)
	if l.Count() != 1 || m[0].ID != got[0].MessageID {
		t.Errorf("%+v, %d responses lost; want one message, %v", m, l.Count(), got[0].MessageID)
	}
	// The next one follows it.
	enginetest.Schedule(t, e, queentype.TimerOp{Queue: "q", Key: "next", Payload: []byte("x"), Delay: -1})
	enginetest.UntilStored(t, e, "q", queentype.DefaultPartition, 2)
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
