//go:build long

package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// orderLog is a broker with manual maintenance, for tests of the queue "orders".
type orderLog struct{ enginetest.StoredLog }

func openOrders(t *testing.T, db *store.DB) orderLog {
	return orderLog{enginetest.OpenStoredLog(t, db)}
}

func (l orderLog) configure(p queentype.OptionsPatch) {
	l.T.Helper()
	p.Merge = true
	l.Must(enginetest.ErrorOf(l.Configure(l.T.Context(), "orders", p)))
}

// visit runs the background work that is due. After a change of options, that includes all blocks.
func (l orderLog) visit() {
	l.T.Helper()
	for range 2 {
		l.Exec(`UPDATE block_tasks SET due_at = now() WHERE due_at < now() + interval '2 seconds'`)
		l.Must(l.Retention.RetainOnce(l.T.Context()), l.VisitBlocks(l.T.Context()))
	}
}

// pass lets time pass. It postpones the recheck, which would hide a block that the schedule has missed.
func (l orderLog) pass(d time.Duration) {
	l.T.Helper()
	l.Exec(`UPDATE block_checkpoints SET rechecked_at = rechecked_at + $1::interval`, d)
	storetest.NewClock(l.T, l.DB).Advance(d)
}

// pop leases one message from each of up to n partitions.
func (l orderLog) pop(r queentype.PopRequest, n int) []queentype.Popped {
	l.T.Helper()
	r.Queue, r.Batch, r.Partitions = "orders", n, n
	got, err := l.Pop(l.T.Context(), r)
	l.Must(err)
	return got
}

// complete pops and completes the messages of n partitions.
func (l orderLog) complete(group string, n int) {
	l.T.Helper()
	for n > 0 {
		got := l.pop(queentype.PopRequest{Group: group, AutoAck: true}, min(n, 256))
		if len(got) == 0 {
			l.T.Fatalf("%d partitions are missing", n)
		}
		n -= len(got)
	}
}

// report formats all that the lag service says about the queues, except for ages.
func (l orderLog) report() string {
	l.T.Helper()
	usage, err := l.Lag.CountUsage(l.T.Context())
	l.Must(err)
	var text strings.Builder
	for _, q := range usage.Queues {
		q.OldestAge = 0
		fmt.Fprintf(&text, "%+v\n", q)
	}
	for _, g := range usage.Groups {
		g.OldestAge = 0
		fmt.Fprintf(&text, "%+v\n", g)
	}
	return text.String()
}

func (l orderLog) awaitCheckpoints(groups int) {
	l.T.Helper()
	l.StartTasks("checkpoints")
	poll.Until(l.T, "the checkpoints are current", func() bool { return l.Count(`group_checkpoints WHERE scan_from IS NULL`) == groups })
}

func TestStoredCountsEqualAFullCount(t *testing.T) {
	t.Parallel()
	const orders = 2600
	db := storetest.Isolated(t)
	l, full := openOrders(t, db), openOrders(t, storetest.Open(t, db))
	l.Lag.SetLargeFrom(store.BlocksFrom)
	same := func(after string) {
		t.Helper()
		l.visit()
		if got, want := l.report(), full.report(); got != want {
			t.Fatalf("after %s:\n%swant\n%s", after, got, want)
		}
	}
	pushOrders(t, l.Broker, 0, orders, queentype.Queued)
	same("the pushes")
	l.Exec(`UPDATE block_counts SET appended = appended + 1 WHERE block = 4`)
	if l.report() == full.report() {
		t.Fatal("the stored counts are not used")
	}
	l.Want(l.Push(t.Context(), []queentype.Message{enginetest.Msg("orders", "order-1001", "paid", "2")})[0].Err, nil)
	same("a push to an old partition")
	l.complete("g", 1300)
	same("pops")
	l.Want(len(l.pop(queentype.PopRequest{Group: "u", Ordered: new(false), Partition: "order-1100"}, 1)), 1)
	same("a pop of an unordered group")
	l.Must(enginetest.ErrorOf(l.Seek(t.Context(), "g", "orders", "order-1002", queentype.SeekTo{Start: true})))
	same("a seek")
	l.Must(l.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("orders", 1400), Before: 1}})[0].Err)
	same("a purge")

	lagging, _, err := l.Lagging(t.Context(), 0)
	wantLagging, _, errFull := full.Lagging(t.Context(), 0)
	l.Must(err, errFull)
	l.Want(len(lagging), len(wantLagging))

	// A group's lag follows at once, without any visit.
	l.awaitCheckpoints(1)
	l.complete("g", 200)
	got, want := l.groupLag("g"), full.groupLag("g")
	l.Want([]any{got.Pending, got.Behind, got.OldestAt}, []any{want.Pending, want.Behind, want.OldestAt})

	l.Exec(`DELETE FROM share_progress; DELETE FROM share_ranges; DELETE FROM share_partitions; DELETE FROM subscriptions WHERE group_name = 'u'`)
	l.Want(l.groupLag("u"), queentype.GroupLag{})
	same("the deletion of a group")
}

func (l orderLog) groupLag(group string) queentype.GroupLag {
	l.T.Helper()
	usage, err := l.Lag.CountUsage(l.T.Context())
	l.Must(err)
	for _, g := range usage.Groups {
		if g.Group == group {
			return g.GroupLag
		}
	}
	return queentype.GroupLag{}
}

func TestBlocksAreVisitedOnlyWhenWorkIsDue(t *testing.T) {
	t.Parallel()
	const orders, late = 1600, `block_tasks WHERE due_at < 'infinity'`
	l := openOrders(t, storetest.Isolated(t))
	pushOrders(t, l.Broker, 0, orders, queentype.Queued)
	l.visit()
	l.Want(l.Count(`block_tasks WHERE task = 'retention'`), 3)
	l.Want(l.Count(late), 0)

	// Time alone makes merging due, and later the expiry of ids.
	for _, id := range []string{"paid", "sent"} {
		l.Must(l.Push(t.Context(), []queentype.Message{enginetest.Msg("orders", "order-1300", id, "2")})[0].Err)
	}
	l.visit()
	l.Want(l.Count(late+` AND block = 5`), 2)
	l.Want(l.Count(late), 2)
	l.pass(2 * time.Minute)
	l.visit()
	l.Want([]int{l.Count(`log_segments`), l.Count(`log_txns`)}, []int{orders, orders + 2})
	l.pass(time.Hour)
	l.visit()
	l.Want([]int{l.Count(`log_txns`), l.Count(late)}, []int{orders, 0})

	// A new option applies to the old partitions, and so do the acks that follow.
	l.configure(queentype.OptionsPatch{DeleteCompleted: new(true), WorkerGroups: &[]string{"g"}})
	l.complete("g", 1100)
	l.visit()
	l.Want(l.Count(`log_segments`), orders-1100)
	leased := l.pop(queentype.PopRequest{Group: "g", Partition: "order-1599"}, 1)
	l.visit()
	enginetest.AckAll(t, l.Broker, leased[0], queentype.AckCompleted)
	l.pass(2 * time.Hour)
	l.visit()
	l.Want(l.Count(`log_segments`), orders-1101)

	l.configure(queentype.OptionsPatch{RetentionMs: new((4 * time.Hour).Milliseconds())})
	l.visit()
	l.Want(l.Count(`log_segments`), orders-1101)
	l.pass(2 * time.Hour)
	l.visit()
	l.Want([]int{l.Count(`log_segments`), l.Count(late)}, []int{0, 0})

	l.Must(enginetest.ErrorOf(l.DeleteQueue(t.Context(), queentype.QueueRef{Name: "orders"})))
	l.Must(l.Retention.RetainOnce(t.Context()))
	for _, table := range []string{"log_partitions", "log_txns", "cursors", "queues", "block_tasks", "block_counts", "block_checkpoints"} {
		l.Want(fmt.Sprint(table, l.Count(table)), fmt.Sprint(table, 0))
	}
}

func TestRecheckFindsAChangeThatNobodyReported(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.configure(queentype.OptionsPatch{RetentionMs: new(time.Hour.Milliseconds())})
	pushOrders(t, l.Broker, 0, 1300, queentype.Queued)
	l.visit()
	l.Exec(`UPDATE log_segments SET created_at = created_at - interval '2 hours', max_timestamp = 0`)
	for _, left := range []int{300, 50, 0} {
		l.visit()
		l.Want(l.Count(`log_segments`), left)
		storetest.NewClock(t, l.DB).Advance(5 * time.Minute)
	}
}

func TestChangeDuringAVisitKeepsTheBlockDue(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	pushOrders(t, l.Broker, 0, 1001, queentype.Queued)
	l.visit()
	ctx, queue := t.Context(), enginetest.Query[int64](t, l.DB, `SELECT id FROM queues`)
	mark := func() { l.Must(l.DB.MarkBlocks(ctx, queue, []store.BlockTask{store.TaskCount}, map[int]int{4: 1})) }
	mark()
	b, err := l.DB.TakeBlock(ctx, queue, store.TaskCount, time.Now().Add(time.Minute), time.Hour, false)
	l.Must(err)
	l.Want([]int{b.From, b.To, len(b.Partitions), b.Changes}, []int{1000, 1250, 1, 1})
	mark()
	l.Must(l.DB.FinishBlock(ctx, b, nil))
	l.Want(l.Count(`block_tasks WHERE due_at <= now()`), 1)
}

func TestChangedBlockOvertakesRechecks(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.push("a", "1")
	queue := enginetest.Query[int64](t, l.DB, `SELECT id FROM queues`)
	l.Must(l.DB.MarkBlocks(t.Context(), queue, []store.BlockTask{store.TaskCount}, map[int]int{4: 0, 5: 0, 6: 0, 7: 1}))
	var taken []int
	for _, changedFirst := range []bool{false, true, true} {
		b, err := l.DB.TakeBlock(t.Context(), queue, store.TaskCount, time.Now().Add(time.Minute), time.Hour, changedFirst)
		l.Must(err)
		taken = append(taken, b.From/store.BlockSize)
	}
	l.Want(taken, []int{4, 7, 5})
}
