//go:build long

package consume_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// pushOrders pushes one message to each of the partitions order-from to order-(to-1) of the queue "orders".
func pushOrders(t *testing.T, e *enginetest.Broker, from, to int, want queentype.PushStatus) {
	t.Helper()
	var msgs []queentype.Message
	for i := from; i < to; i++ {
		msgs = append(msgs, enginetest.Msg("orders", fmt.Sprint("order-", i), "created", "1"))
	}
	for i, got := range e.Push(t.Context(), msgs) {
		if got.Err != nil || got.Status != want {
			t.Errorf("push order %d: %v, %v; want %v", from+i, got.Status, got.Err, want)
			return
		}
	}
}

// drainOrders completes all messages that are available, and returns how many each partition had.
func drainOrders(t *testing.T, e *enginetest.Broker, ordered bool) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for {
		got, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "orders", Group: "g", Ordered: &ordered, Batch: 256, Partitions: 256, AutoAck: true})
		if err != nil {
			t.Fatal(err)
		}
		if len(got) == 0 {
			return counts
		}
		for _, p := range got {
			counts[p.Partition] += len(p.Messages)
		}
	}
}

func TestEachOrderGetsItsOwnPartition(t *testing.T) {
	t.Parallel()
	const orders = 1100 // more than a broker lists
	db := storetest.Isolated(t)
	smallCache := func(c *queen.Config) { c.CatalogPartitionsMax = 40 }
	a, b := enginetest.Open(t, db, smallCache), enginetest.Open(t, storetest.Open(t, db), smallCache)
	a.StartTasks("checkpoints", "catalog")
	b.StartTasks("checkpoints", "catalog")
	pushOrders(t, a, 0, orders, queentype.Queued)
	if got := drainOrders(t, b, true); len(got) != orders {
		t.Fatalf("%d partitions had messages, want %d", len(got), orders)
	}
	poll.Until(t, "the checkpoint has ruled out all partitions", func() bool {
		return enginetest.Query[bool](t, db, `SELECT EXISTS (SELECT FROM group_checkpoints WHERE scan_from IS NULL) AND NOT EXISTS (SELECT FROM unfinished_partitions)`)
	})

	const versions = `SELECT concat_ws(' ', q.xmin, c.catalog_version) FROM queues q, cluster c`
	before := enginetest.Query[string](t, db, versions)
	popped := make(chan []queentype.Popped)
	go func() {
		got, err := b.Pop(t.Context(), queentype.PopRequest{Queue: "orders", Group: "g", Wait: time.Hour, AutoAck: true})
		if err != nil {
			t.Error(err)
		}
		popped <- got
	}()
	pushOrders(t, a, orders, orders+1, queentype.Queued)
	if got := <-popped; len(got) != 1 || got[0].Partition != fmt.Sprint("order-", orders) {
		t.Errorf("the waiting pop got %+v", got)
	}

	// Both brokers create the same partitions at once, and exactly one stores each message.
	const more = 30
	var wg sync.WaitGroup
	for i := range 2 * more {
		wg.Go(func() {
			m := enginetest.Msg("orders", fmt.Sprint("order-", orders+1+i/2), "created", "1")
			if got := [...]*enginetest.Broker{a, b}[i%2].Push(t.Context(), []queentype.Message{m})[0]; got.Err != nil {
				t.Error(got.Err)
			}
		})
	}
	wg.Wait()
	pushOrders(t, b, 0, orders+1+more, queentype.Duplicate)
	// A transaction writes to a partition that its broker has evicted, and creates another.
	enginetest.Transact(t, a, queentype.Transaction{Operations: []queentype.Operation{
		enginetest.PushOp(enginetest.Msg("orders", "order-1001", "paid", "1"), enginetest.Msg("orders", "last", "created", "1")),
	}})
	got := drainOrders(t, a, true)
	for name, n := range got {
		if n != 1 {
			t.Errorf("%s had %d messages, want 1", name, n)
		}
	}
	if len(got) != more+2 {
		t.Errorf("%d partitions had messages, want %d", len(got), more+2)
	}
	if after := enginetest.Query[string](t, db, versions); after != before {
		t.Errorf("new partitions changed the queue's row or the catalog version from %s to %s", before, after)
	}

	const total = orders + more + 2
	all, err := b.AllQueues(t.Context())
	configured, configureErr := b.Configure(t.Context(), "orders", queentype.OptionsPatch{Merge: true})
	inSQL := enginetest.Query[int](t, db, `SELECT partitions FROM queue_info`)
	if err != nil || configureErr != nil || all[0].Partitions != total || configured.Queue.Partitions != total || inSQL != total {
		t.Errorf("the list has %+v (%v), Configure %d (%v) and SQL %d; want %d partitions", all, err, configured.Queue.Partitions, configureErr, inSQL, total)
	}
	if got := enginetest.AppendBatch(t, b, enginetest.At("orders", total-1), enginetest.KafkaBatch(t, 1)); got.BaseOffset != 1 {
		t.Errorf("a Kafka write to the last partition: %+v", got)
	}
	if sought, err := b.Seek(t.Context(), "g", "orders", "", queentype.SeekTo{Start: true}); err != nil || len(sought) != total {
		t.Fatalf("the seek moved %d partitions, %v; want %d", len(sought), err, total)
	}
	if got := drainOrders(t, a, true); len(got) != total {
		t.Errorf("after the seek, %d partitions had messages, want %d", len(got), total)
	}
}

// A deleted queue's name gets a new queue, although the broker still has the large one in memory.
func TestPushCreatesADeletedLargeQueueAgain(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := enginetest.Open(t, db)
	enginetest.Query[int](t, db, `SELECT partitions FROM partitions_ensure('orders', ARRAY(SELECT generate_series(1, 1001)::text))`)
	pushOrders(t, a, 0, 2, queentype.Queued)
	if _, err := enginetest.Open(t, storetest.Open(t, db)).DeleteQueue(t.Context(), queentype.QueueRef{Name: "orders"}); err != nil {
		t.Fatal(err)
	}
	pushOrders(t, a, 1, 3, queentype.Queued)
	if got := enginetest.LookUpQueue(t, a, "orders").Queue.Partitions; got != 2 {
		t.Errorf("the new queue has %d partitions, want 2", got)
	}
}

func TestLargeQueueKeepsItsStateLevel(t *testing.T) {
	t.Parallel()
	const orders = 2500
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	l.Lag.SetLargeFrom(1001)
	pushOrders(t, l.Broker, 0, orders, queentype.Queued)
	for range 2 { // the empty pop makes the broker scan for the group
		l.Must(enginetest.ErrorOf(l.Pop(t.Context(), queentype.PopRequest{Queue: "orders", Partition: "order-7", Group: "named", AutoAck: true})))
	}
	l.Want(len(drainOrders(t, l.Broker, true)), orders)
	l.StartTasks("checkpoints")
	poll.Until(t, "the checkpoint has ruled out all partitions", func() bool {
		return l.Count(`group_checkpoints WHERE scan_from IS NULL`) > 0 && l.Count(`unfinished_partitions WHERE group_name = 'g'`) == 0
	})
	poll.Until(t, "the blocks are counted", func() bool {
		l.Must(l.VisitBlocks(t.Context()))
		return l.Count(`block_counts WHERE group_name = 'g'`) == (orders-store.BlocksFrom)/store.BlockSize
	})
	pending := func(group string) int64 {
		n, err := l.TotalPending(t.Context(), "orders", &group)
		l.Must(err)
		return n
	}
	const basis = `SELECT basis FROM block_checkpoints`
	before := enginetest.Query[string](t, l.DB, basis)
	for _, paused := range []bool{true, false} {
		l.Must(enginetest.ErrorOf(l.PauseGroup(t.Context(), "g", "orders", paused)))
		l.Want(pending("g"), 0)
	}
	l.Must(l.VisitBlocks(t.Context()))
	l.Want(enginetest.Query[string](t, l.DB, basis), before)
	l.Want(l.Count(`group_checkpoints`)+l.Count(`unfinished_partitions`), 1) // a group that names its partition needs none
	pushOrders(t, l.Broker, orders, orders+5, queentype.Queued)
	l.Want([]int64{pending("g"), pending("named"), pending("unknown")}, []int{5, orders + 4, orders + 5})
}

func TestConcurrentPushesShareTheCreationOfPartitions(t *testing.T) {
	t.Parallel()
	const orders = 40
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	pushOrders(t, l.Broker, 0, 1, queentype.Queued)
	// Each call is slow, so that later requests find one in flight.
	l.Exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.05); RETURN NULL; END';
		CREATE TRIGGER slow AFTER INSERT ON log_partitions EXECUTE FUNCTION slow()`)
	var wg sync.WaitGroup
	for i := range orders {
		wg.Go(func() { pushOrders(t, l.Broker, 1+i, 2+i, queentype.Queued) })
	}
	wg.Wait()
	l.Want(l.Count(`log_partitions`), orders+1)
	if commits := enginetest.Query[int](t, l.DB, `SELECT count(DISTINCT xmin::text) FROM log_partitions`); commits > orders {
		t.Errorf("each of the %d partitions was created alone", commits)
	}
}
