package write_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// content shows a message's key, value and headers, and tells null from empty.
func content(key, value []byte, headers []queentype.Header) string {
	return fmt.Sprintf("%#v %#v %#v", key, value, headers)
}

func TestTimerStoresWhatAPushWould(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers", "outbox")
	headers := []queentype.Header{{Key: "z", Value: []byte{0xff, 0}}, {Key: "\xfe"}, {Key: "z", Value: []byte{}}, {Value: []byte("v")}}
	for i, m := range []queentype.Message{
		{Key: []byte("order-1"), Value: []byte("1"), Headers: headers},
		{Key: []byte("order-2"), Value: []byte{}, ID: []byte("id")},
		{Key: []byte{}, Value: []byte("3")},
		{Key: []byte{0, 0xff}},
		{Partition: "3", Value: []byte("5"), Headers: headers},
	} {
		m.Queue = fmt.Sprint("t", i)
		enginetest.CreateTopic(t, e.Broker, m.Queue, 16)
		pushed := e.Push(t.Context(), []queentype.Message{m})[0]
		e.Must(pushed.Err)
		op := queentype.TimerOp{Queue: m.Queue, Key: "k", Partition: m.Partition, ID: m.ID, Payload: m.Value, RecordKey: m.Key, Headers: m.Headers, Delay: time.Hour}
		enginetest.Schedule(t, e.Broker, op)
		shown, _, err := e.Timer(t.Context(), m.Queue, "k")
		e.Must(err)
		e.Want(content(shown.RecordKey, shown.Payload, shown.Headers), content(m.Key, m.Value, m.Headers))

		op.Delay = 0
		promised := enginetest.Transact(t, e.Broker, queentype.Transaction{Timers: []queentype.TimerOp{op}}).Timers[0]
		got := enginetest.UntilStored(t, e.Broker, m.Queue, pushed.Partition, 2)
		e.Want(content(got[1].Key, got[1].Value, got[1].Headers), content(got[0].Key, got[0].Value, got[0].Headers))
		e.Want([]any{got[1].ID, got[1].TransactionID}, []any{promised.MessageID, promised.ID})
	}
}

func TestKeyedTimerOnACompactedTopic(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.CompactedTopic(t, e.Broker, "t")
	op := queentype.TimerOp{Queue: "t", Key: "expire", RecordKey: []byte("k"), Delay: time.Hour}
	enginetest.Schedule(t, e.Broker, op)
	e.Want(pending(t, e.Broker, "t")[0].LastError, "")
	op.Delay = 0
	enginetest.Schedule(t, e.Broker, op)
	e.Want(enginetest.UntilStored(t, e.Broker, "t", "0", 1)[0].Value == nil, true)
}

func TestTimerTakesItsIDFromTheDedupSource(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupSource: new("key")})))
	schedule := func(key string, headers ...queentype.Header) queentype.TimerResult {
		defer enginetest.UntilFired(t, e.Broker, "q")
		return enginetest.Schedule(t, e.Broker, queentype.TimerOp{Queue: "q", Key: "k", RecordKey: []byte(key), Payload: []byte("1"), Headers: headers})[0]
	}
	first, second := schedule("a"), schedule("a")
	e.Want([]any{string(first.ID), first.Duplicate, second.Duplicate}, "[a false true]")
	poll.Until(t, "the timer is dropped", func() bool { return timer.Dropped(e.Scheduler) == 1 })

	ttl := queentype.Header{Key: "queen-dedup-ttl-ms", Value: []byte("1")}
	schedule("b", ttl)
	poll.Until(t, "the ids are 2 ms old", func() bool { return e.Count("log_txns WHERE created_at > clock_timestamp() - interval '2 ms'") == 0 })
	schedule("b", ttl)
	e.Want(len(enginetest.FetchAll(t, e.Broker, "q", queentype.DefaultPartition)), 3)
}

func TestTimerLimits(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	at, one := time.Now().AddDate(30, 0, 0).Truncate(time.Second), []byte("1")
	got := enginetest.Schedule(t, e.Broker, queentype.TimerOp{Queue: "q", Key: "at", Payload: one, DeliverAt: at.Add(1)},
		queentype.TimerOp{Queue: "q", Key: "in", Payload: one, Delay: queentype.TimerHorizon})
	e.Want([]any{got[0].DeliverAt.Sub(at), got[1].DeliverAt.After(at.AddDate(69, 0, 0))}, "[1µs true]")

	half := make([]byte, queentype.TimerPayloadBytesMax/2)
	for want, op := range map[string]queentype.TimerOp{
		"100 years":       {Payload: one, DeliverAt: at.AddDate(5000, 0, 0)},
		"set only one":    {Payload: one, DeliverAt: at, Delay: 1},
		"needs a key":     {},
		"key and headers": {Payload: one, RecordKey: half, Headers: []queentype.Header{{Value: half}}},
	} {
		op.Queue, op.Key = "q", "bad"
		_, err := e.Timers(t.Context(), []queentype.TimerOp{op})
		if !errors.Is(err, queentype.ErrInvalidRequest) && !errors.Is(err, queentype.ErrTooLarge) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
