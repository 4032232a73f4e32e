//go:build release

package consume_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAnIdlePartitionStaysForItsResults(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.configure(deletesIdle)
	l.push("done", "a")
	l.Must(l.Ack(t.Context(), []queentype.Ack{resultAck(l.pop(queentype.PopRequest{Group: "g"}, 1)[0], 'a', "1")})[0].Err)
	l.pass(2 * time.Hour)
	l.visit()
	job, err := l.Job(t.Context(), queentype.JobRef{Queue: "orders", Group: "g", ID: []byte("a")})
	l.Want([]any{l.names(), string(job.Result), err}, "[done 1 <nil>]")
	l.pass(25 * time.Hour)
	l.Must(l.Receipts.PurgeResults(t.Context()))
	l.pass(2 * time.Hour)
	l.visit()
	l.Want(l.names(), "")
}

func TestPushThatRacesWithTheDeletionIsStoredOnce(t *testing.T) {
	t.Parallel()
	const orders = 40
	db := storetest.Isolated(t)
	l, other := openOrders(t, db), openOrders(t, storetest.Open(t, db))
	l.configure(deletesIdle)
	for round := range 5 {
		pushOrders(t, l.Broker, 0, orders, queentype.Queued)
		l.complete("g", orders)
		l.visit()
		l.pass(2 * time.Hour)
		var wg sync.WaitGroup
		for i := range 2 * orders {
			wg.Go(func() {
				m := enginetest.Msg("orders", fmt.Sprint("order-", i/2), "late", "1")
				if got := [...]orderLog{l, other}[i%2].Push(t.Context(), []queentype.Message{m})[0]; got.Err != nil {
					t.Error(got.Err)
				}
			})
			if i == round*orders/4 {
				wg.Go(func() {
					if err := other.Retention.RetainOnce(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
		}
		wg.Wait()
		got := drainOrders(t, other.Broker, true)
		l.Want(len(got), orders)
		for name, n := range got {
			l.Want(fmt.Sprint(name, "=", n), name+"=1")
		}
	}
}

func TestTablesLevelOffUnderEndlessNewNames(t *testing.T) {
	t.Parallel()
	const orders = 1300
	l := openOrders(t, storetest.Isolated(t))
	l.Lag.SetLargeFrom(store.BlocksFrom)
	l.configure(deletesIdle)
	var sizes []string
	for round := range 3 {
		pushOrders(t, l.Broker, round*orders, (round+1)*orders, queentype.Queued)
		l.complete("g", orders)
		l.visit()
		l.pass(2 * time.Hour)
		l.visit()
		sizes = append(sizes, enginetest.Query[string](t, l.DB, `
			SELECT concat_ws(' ', (SELECT count(*) FROM log_partitions), (SELECT count(*) FROM log_txns), (SELECT count(*) FROM cursors),
			       (SELECT count(*) FROM partition_numbers), (SELECT count(*) FROM block_tasks), (SELECT count(*) FROM block_counts))`))
		usage, err := l.Lag.CountUsage(t.Context())
		l.Must(err)
		l.Want([]any{usage.Queues[0].Partitions, usage.Queues[0].Appended, len(usage.Groups)}, []any{0, (round + 1) * orders, 1})
	}
	l.Want(sizes, "[0 0 0 1300 6 2 0 0 0 1300 6 2 0 0 0 1300 6 2]")
}

func TestOptionThatDeletesIdlePartitions(t *testing.T) {
	t.Parallel()
	l, ctx := openOrders(t, storetest.Isolated(t)), t.Context()
	l.StartTasks("catalog")
	enginetest.CreateTopic(t, l.Broker, "topic", 1)
	for name, seconds := range map[string]int{"orders": 899, "topic": 900} {
		if _, err := l.Configure(ctx, name, queentype.OptionsPatch{DeleteIdlePartitionsSeconds: &seconds}); !errors.Is(err, queentype.ErrInvalidConfig) {
			t.Errorf("%d seconds on %s: %v", seconds, name, err)
		}
	}
	l.configure(deletesIdle)
	for _, validate := range []bool{true, false} {
		replaced, err := l.Configure(ctx, "orders", queentype.OptionsPatch{Validate: validate})
		l.Must(err)
		l.Want([]any{replaced.Queue.Options.DeleteIdlePartitionsSeconds, replaced.Queue.Options.DeleteCompleted}, []any{0, false})
	}

	// Kafka clients are refused until the option is off and no number is free.
	l.configure(deletesIdle)
	l.push("a", "1")
	l.complete("g", 1)
	l.push("b", "1")
	commit := func() error {
		got, err := l.CommitOffsets(ctx, "kafka", store.Fence{}, []queentype.Cursor{{Partition: enginetest.At("orders", 1), Epoch: -1}})
		l.Must(err)
		return got[0].Err
	}
	l.Want(errors.Is(commit(), queentype.ErrPolicy), true)
	l.pass(2 * time.Hour)
	l.visit()
	l.configure(queentype.OptionsPatch{DeleteIdlePartitionsSeconds: new(0)})
	l.Want(errors.Is(commit(), queentype.ErrPolicy), true)
	l.push("c", "1")
	poll.Until(t, "Kafka clients can use the queue again", func() bool { return commit() == nil })
}
