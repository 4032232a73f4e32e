//go:build long

package consume_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// An offset last written by an HTTP consumer never expires, even if a Kafka client
// committed it earlier.
func TestOnlyKafkaOffsetsExpire(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	for _, id := range []string{"1", "2", "3"} {
		enginetest.PushOne(t, e, "q", id)
	}
	for _, group := range []string{"both", "kafka"} {
		got, err := e.CommitOffsets(t.Context(), group, e.Coordinator(group).Fence, []queentype.Cursor{{Partition: enginetest.At("q", 0), Offset: 1, Epoch: -1}})
		if err != nil || got[0].Err != nil {
			t.Fatal(got, err)
		}
	}
	for _, group := range []string{"both", "native"} {
		enginetest.AckAll(t, e, enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Lease: time.Hour}), queentype.AckCompleted)
	}
	storetest.NewClock(t, db).Advance(30 * 24 * time.Hour)
	var old []string
	week := 7 * 24 * time.Hour
	if err := e.OldOffsets(t.Context(), week, func(group string) error { old = append(old, group); return nil }); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(old, []string{"kafka"}) {
		t.Fatalf("groups with old offsets: %q", old)
	}
	for group, want := range map[string]int64{"both": 2, "native": 1, "kafka": -1} {
		if _, err := e.ExpireOffsets(t.Context(), group, e.Coordinator(group).Fence, queentype.Expiry{Age: week, Seen: week}); err != nil {
			t.Fatal(err)
		}
		got, err := e.FetchOffsets(t.Context(), group, []queentype.PartitionRef{enginetest.At("q", 0)})
		if err != nil || got[0].Offset != want {
			t.Errorf("%q is at %+v, %v; want %d", group, got, err, want)
		}
	}
	if _, err := e.ExpireOffsets(t.Context(), "both", store.Fence{Slot: 1, Epoch: 99}, queentype.Expiry{}); !errors.Is(err, queentype.ErrNotCoordinator) {
		t.Errorf("with a wrong fence: %v", err)
	}
}

// The groups span several pages.
func TestOldOffsetsVisitsEveryGroupOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 1)
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `
		INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
		SELECT p.id, 'g' || n, 0, true, now() - interval '1 hour' FROM log_partitions p, generate_series(1, $1::integer) n`,
		2*groups.ExpiryGroupsMax); err != nil {
		t.Fatal(err)
	}
	seen := map[string]int{}
	if err := e.OldOffsets(t.Context(), time.Hour, func(group string) error { seen[group]++; return nil }); err != nil {
		t.Fatal(err)
	}
	for group, n := range seen {
		if n != 1 {
			t.Errorf("%q was visited %d times", group, n)
		}
	}
	if len(seen) != 2*groups.ExpiryGroupsMax {
		t.Errorf("%d groups, want %d", len(seen), 2*groups.ExpiryGroupsMax)
	}
	stop := errors.New("stop")
	if err := e.OldOffsets(context.WithoutCancel(t.Context()), time.Hour, func(string) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("callback error: %v", err)
	}
	if err := e.GroupsSeen(t.Context(), make([]string, 3), time.Hour); err != nil {
		t.Error(err)
	}
}

// A seek subscribes a new group. If Kafka consumers then abandon it, it must not hold back retention for ever.
func TestASeeksSubscriptionExpiresWithTheLastKafkaOffset(t *testing.T) {
	t.Parallel()
	l, ctx := enginetest.OpenStoredLog(t, storetest.Isolated(t)), t.Context()
	enginetest.CreateTopic(t, l.Broker, "q", 2)
	l.Must(enginetest.ErrorOf(l.Seek(ctx, "g", "q", "", queentype.SeekTo{Start: true})))
	for partition, want := range []int{1, 0} {
		fence := l.Coordinator("g").Fence
		l.Must(enginetest.ErrorOf(l.CommitOffsets(ctx, "g", fence, []queentype.Cursor{{Partition: enginetest.At("q", int32(partition)), Epoch: -1}})))
		l.Must(enginetest.ErrorOf(l.ExpireOffsets(ctx, "g", fence, queentype.Expiry{})))
		l.Want(l.Count("subscriptions"), want)
	}
}
