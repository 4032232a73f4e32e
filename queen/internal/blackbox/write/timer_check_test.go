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

func TestTimerThatCannotFireIsRefused(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	ops := []queentype.TimerOp{{Queue: "other", Key: "k", Payload: []byte("1"), Delay: time.Hour}, {Queue: "t", Key: "k", Payload: []byte("1"), Delay: time.Hour}}
	enginetest.Schedule(t, e.Broker, ops[1])
	enginetest.CompactedTopic(t, e.Broker, "t")

	e.Want(errors.Is(enginetest.ErrorOf(e.Timers(t.Context(), ops)), queentype.ErrInvalidRecord), true)
	got := enginetest.Transact(t, e.Broker, queentype.Transaction{Timers: ops})
	e.Want([]any{got.Reason, got.Failed, e.Count("timers"), e.Count("queues")}, "[bad_request 1 1 1]")
	e.Want(strings.Contains(pending(t, e.Broker, "t")[0].LastError, "compacted"), true)
	e.Want(enginetest.Schedule(t, e.Broker, queentype.TimerOp{Cancel: true, Queue: "t", Key: "k"})[0].Status, queentype.TimerCancelled)

	e.Exec(`UPDATE queues SET cleanup_compact = false`) // unknown to the broker
	enginetest.Schedule(t, e.Broker, ops...)
	ops[1].Partition = "eu"
	e.Want(errors.Is(enginetest.ErrorOf(e.Timers(t.Context(), ops)), queentype.ErrUnknownPartition), true)
}

func TestTimerWithAStoredIDWarnsAndIsCounted(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.PushOne(t, e.Broker, "q", "stored")
	op := func(id string, delay time.Duration) queentype.TimerOp {
		return queentype.TimerOp{Queue: "q", Key: id + delay.String(), ID: []byte(id), Payload: []byte("1"), Delay: delay}
	}
	ops := []queentype.TimerOp{op("new", 30*time.Minute), op("stored", 30*time.Minute), op("stored", 2*time.Hour)}
	for _, got := range [][]queentype.TimerResult{enginetest.Schedule(t, e.Broker, ops...), enginetest.Transact(t, e.Broker, queentype.Transaction{Timers: ops}).Timers} {
		e.Want([]bool{got[0].Duplicate, got[1].Duplicate, got[2].Duplicate}, "[false true false]")
	}
	enginetest.Schedule(t, e.Broker, op("stored", 0))
	poll.Until(t, "the timer is dropped", func() bool { return timer.Dropped(e.Scheduler) == 1 })
}
