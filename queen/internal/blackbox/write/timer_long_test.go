//go:build long

package write_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Every timer becomes one message with its assigned id, never early, with any dedup
// window.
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

// The queue has no dedup window, so only the SQL call can prevent a second firing.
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
