//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Messages completed out of order are not lag. A partition without an offset counts in
// full, or from the subscription if the group asked for new messages only.
func TestLagCountsPendingMessages(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	none, g, late := "", "g", "late"
	enginetest.PushTo(t, e, "q", "a", 5)
	if got := enginetest.DepthOf(t, other, "q", nil); got != " a=5" {
		t.Fatalf("without a group: depth%s, want all stored messages", got)
	}
	if got := enginetest.DepthOf(t, other, "q", &g); got != " a=5" {
		t.Fatalf("unknown group: depth%s", got)
	}
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: late, FromEnd: true}); len(got.Messages) != 0 {
		t.Fatalf("%d messages from before the subscription", len(got.Messages))
	}
	enginetest.PushTo(t, e, "q", "b", 2)
	batch := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Partition: "a", Group: g, Batch: 4})
	enginetest.AckAll(t, e, queentype.Popped{Messages: batch.Messages[:1], PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: g}, queentype.AckCompleted)
	enginetest.AckAll(t, e, queentype.Popped{Messages: batch.Messages[2:3], PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: g}, queentype.AckCompleted)
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Partition: "a", Batch: 9, AutoAck: true})

	f := func(group *string, want string) {
		t.Helper()
		if got := enginetest.DepthOf(t, other, "q", group); got != want {
			t.Errorf("depth%s, want%s", got, want)
		}
	}
	f(&g, " a=3 b=2")
	f(&late, " a=0 b=2")
	f(&none, " a=0 b=2")
	f(nil, " a=3 b=2")

	page, err := other.GroupPositions(t.Context(), queentype.PositionsQuery{Group: g})
	if err != nil || len(page.Partitions) != 2 || page.More {
		t.Fatalf("%+v, %v", page, err)
	}
	ps := page.Partitions
	if a := ps[0]; !a.Known || a.Position != 1 || fmt.Sprint(a.Ahead) != "[2]" || a.LeaseEnd != 3 || a.LogEnd != 5 || a.OldestAge < 0 || a.OldestAt.IsZero() {
		t.Errorf("partition a: %+v", a)
	}
	if b := ps[1]; b.Known || b.Position != 0 || b.LeaseEnd != -1 || b.Pending != 2 {
		t.Errorf("partition b: %+v", b)
	}
	count, err := other.Count(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, l := range count.Groups {
		text += fmt.Sprintf("%q %s: %d of %d, %d behind by %d, %d leased\n", l.Group, l.Queue, l.Positions, l.Partitions, l.Behind, l.Pending, l.Leases)
	}
	want := `"" q: 1 of 2, 1 behind by 2, 0 leased
"g" q: 1 of 2, 2 behind by 5, 1 leased
"late" q: 0 of 2, 1 behind by 2, 0 leased
`
	if text != want {
		t.Errorf("%s\nwant\n%s", text, want)
	}
	if totals := count.Queues; len(totals) != 1 || totals[0] != (queentype.QueueTotals{Queue: "q", Partitions: 2, Messages: 7, Pending: 5, Groups: 3}) {
		t.Errorf("totals %+v", totals)
	}
	all, _, err := other.Lagging(t.Context(), 0)
	if err != nil || len(all) != 4 {
		t.Errorf("lagging by any age: %+v, %v; want four partitions", all, err)
	}
	if none, _, err := other.Lagging(t.Context(), time.Hour); err != nil || len(none) != 0 {
		t.Errorf("lagging for an hour: %+v, %v", none, err)
	}
	if _, _, err := e.Depth(t.Context(), "nope", nil, 0, 0); !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Errorf("depth of an unknown queue: %v", err)
	}
}

func TestSeekMovesAGroup(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.PushTo(t, e, "q", "a", 3)
	// other caches the queue before partition b exists.
	enginetest.DepthOf(t, other, "q", nil)
	enginetest.PushTo(t, e, "q", "b", 2)
	leased := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Partition: "a", Group: "g", Batch: 2})
	first := leased.Messages[0].Timestamp

	f := func(partition string, to queentype.SeekTo, want string) {
		t.Helper()
		got, err := other.Seek(t.Context(), "g", "q", partition, to)
		text := ""
		for _, s := range got {
			text += fmt.Sprintf(" %s=%d", s.Partition, s.Offset)
		}
		if err != nil || text != want {
			t.Errorf("to %+v:%s, %v; want%s", to, text, err, want)
		}
	}
	offset := func(n int64) queentype.SeekTo { return queentype.SeekTo{Offset: &n} }
	f("", queentype.SeekTo{End: true}, " a=3 b=2")
	// The seek voids the lease.
	late := e.Ack(t.Context(), []queentype.Ack{{TransactionID: leased.Messages[0].TransactionID, PartitionID: leased.PartitionID, LeaseID: leased.LeaseID, Group: "g", Status: queentype.AckCompleted}})
	if !errors.Is(late[0].Err, queentype.ErrLeaseLost) {
		t.Errorf("ack after the seek: %v, want lease lost", late[0].Err)
	}
	f("", queentype.SeekTo{Time: first}, " a=0 b=0")
	f("", queentype.SeekTo{Time: time.Now().Add(time.Second)}, " a=3 b=2")
	f("", queentype.SeekTo{Start: true}, " a=0 b=0")
	f("a", offset(2), " a=2")
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Partition: "a", Group: "g", Batch: 9}); len(got.Messages) != 1 || got.Messages[0].Offset != 2 {
		t.Errorf("popped %+v, want offset 2", got.Messages)
	}
	for _, n := range []int64{-1, 4} {
		if _, err := e.Seek(t.Context(), "g", "q", "a", offset(n)); !errors.Is(err, queentype.ErrOffsetOutOfRange) {
			t.Errorf("to offset %d: %v", n, err)
		}
	}
	if _, err := e.Seek(t.Context(), "g", "nope", "", queentype.SeekTo{End: true}); !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Errorf("unknown queue: %v", err)
	}
	if _, err := e.Seek(t.Context(), "g", "q", "nope", queentype.SeekTo{End: true}); !errors.Is(err, queentype.ErrUnknownPartition) {
		t.Errorf("unknown partition: %v", err)
	}
	if _, err := e.Seek(t.Context(), "a\nb", "q", "", queentype.SeekTo{End: true}); !errors.Is(err, queentype.ErrInvalidGroup) {
		t.Errorf("a bad name: %v", err)
	}
}

// The pop waits at the log end, and no new message arrives.
func TestSeekBackWakesAParkedPop(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushTo(t, e, "q", "a", 1)
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "g", AutoAck: true})
	got := make(chan []queentype.Popped, 1)
	go func() {
		p, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Wait: time.Minute})
		if err != nil {
			t.Error(err)
		}
		got <- p
	}()
	if _, err := e.Seek(t.Context(), "g", "q", "", queentype.SeekTo{Start: true}); err != nil {
		t.Fatal(err)
	}
	if p := <-got; len(p) != 1 || len(p[0].Messages) != 1 || p[0].Messages[0].Offset != 0 {
		t.Errorf("%+v", p)
	}
}

func TestGroupIsDeletedFromOneQueue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, q := range []string{"p", "q"} {
		enginetest.PushTo(t, e, q, "a", 2)
		enginetest.PopBatch(t, e, queentype.PopRequest{Queue: q, Group: "g", Batch: 2, FromEnd: true})
		enginetest.PushTo(t, e, q, "a", 1)
		enginetest.PopBatch(t, e, queentype.PopRequest{Queue: q, Group: "g", Batch: 2, AutoAck: true})
	}
	f := func(queue string, subscriptions bool, want error) {
		t.Helper()
		if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g", Queue: queue, KeepSubscriptions: !subscriptions}); !errors.Is(err, want) {
			t.Errorf("delete from %q: %v, want %v", queue, err, want)
		}
	}
	g := "g"
	f("q", false, nil)
	if got := enginetest.DepthOf(t, e, "q", &g); got != " a=1" {
		t.Errorf("subscription kept: depth%s, want the messages since it began", got)
	}
	f("q", true, nil)
	if got := enginetest.DepthOf(t, e, "q", &g); got != " a=3" {
		t.Errorf("its subscription is gone: depth%s, want all", got)
	}
	if got := enginetest.DepthOf(t, e, "p", &g); got != " a=0" {
		t.Errorf("the other queue: depth%s", got)
	}
	f("q", true, queentype.ErrUnknownGroup)
	f("nope", true, queentype.ErrUnknownQueue)
	leased := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "g"})
	f("q", true, queentype.ErrGroupNotEmpty)
	f("", true, queentype.ErrGroupNotEmpty)
	enginetest.AckAll(t, e, leased, queentype.AckCompleted)
	f("", true, nil)
	f("", true, queentype.ErrUnknownGroup)
	// An empty name selects the default group.
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", AutoAck: true})
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "", Queue: "q"}); err != nil {
		t.Error(err)
	}
}

func TestSubscriptionIsMoved(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushTo(t, e, "q", "a", 2)
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "g", Batch: 9, FromEnd: true}); len(got.Messages) != 0 {
		t.Fatalf("%d messages from before the subscription", len(got.Messages))
	}
	if err := e.SetSubscription(t.Context(), "g", time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "g", Batch: 9, AutoAck: true})
	if len(got.Messages) != 2 {
		t.Fatalf("%d messages after the subscription was moved back, want 2", len(got.Messages))
	}
	// The group now has a committed offset, which takes precedence.
	if err := e.SetSubscription(t.Context(), "g", time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "g", Batch: 9}); len(got.Messages) != 0 {
		t.Errorf("%d messages again", len(got.Messages))
	}
	if err := e.SetSubscription(t.Context(), "nobody", time.Unix(0, 0)); !errors.Is(err, queentype.ErrUnknownGroup) {
		t.Errorf("unknown group: %v", err)
	}
}
