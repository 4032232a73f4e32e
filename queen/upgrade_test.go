package queen_test

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// setSegmentVersion rewrites the version byte of the segments that end at an offset.
func setSegmentVersion(t *testing.T, e *enginetest.Broker, end int64, version int) {
	t.Helper()
	_, err := storetest.Pool(t, e.DB).Exec(t.Context(), `UPDATE log_segments SET header = set_byte(header, 0, $1) WHERE end_offset = $2`, version, end)
	if err != nil {
		t.Fatal(err)
	}
	e.LogCache.InvalidateAll()
}

func wantUpgradeAdvice(t *testing.T, call string, err error) {
	t.Helper()
	if !errors.Is(err, queentype.ErrUnavailable) || errors.Is(err, queentype.ErrCorruptBatch) || !strings.Contains(err.Error(), "upgrade this broker") {
		t.Errorf("%s: %v, want a retriable error that says to upgrade", call, err)
	}
}

func TestCompactionKeepsSegmentOfNewerVersion(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t")
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"))
	enginetest.CompactNow(t, e)
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "2"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("b", "3"))
	for end := range int64(2) { // in the clean part of the log, then in the dirty part
		setSegmentVersion(t, e, end, 200)
		wantUpgradeAdvice(t, "compaction", e.Compactor.CompactOnce(t.Context(), enginetest.AnyPartition))
		setSegmentVersion(t, e, end, segment.SegmentVersion)
		if got, want := enginetest.Contents(t, e, "t"), []string{"0 a=1", "1 a=2", "2 b=3"}; !slices.Equal(got, want) {
			t.Errorf("the log has %v, want %v", got, want)
		}
	}
}

func TestPopSkipsNothingInSegmentOfNewerVersion(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	push := func(partition string) {
		if got := e.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: partition, Value: []byte("1")}})[0]; got.Err != nil {
			t.Fatal(got.Err)
		}
	}
	push("newer")
	setSegmentVersion(t, e, 0, 200)
	push("readable")
	named := queentype.PopRequest{Queue: "q", Partition: "newer", Batch: 10, AutoAck: true}
	_, err := e.Pop(t.Context(), named)
	wantUpgradeAdvice(t, "pop", err)
	got, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "all", Partitions: 2, Batch: 10, AutoAck: true, Wait: time.Minute})
	if err != nil || len(got) != 1 || got[0].Partition != "readable" {
		t.Errorf("pop from both partitions: %+v, %v, want the readable one", got, err)
	}
	if n := enginetest.Query[int](t, e.DB, `SELECT count(*) FROM cursors WHERE next_offset > 0`); n != 1 {
		t.Errorf("%d cursors moved, want only that of the readable partition", n)
	}
	setSegmentVersion(t, e, 0, segment.SegmentVersion)
	if got, err := e.Pop(t.Context(), named); err != nil || len(got) != 1 {
		t.Errorf("pop once the segment is readable: %+v, %v", got, err)
	}
}

func TestEngineStopsServingAnIncompatibleSchema(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.Query[int](t, e.DB, `UPDATE cluster SET min_schema_version = 9999 RETURNING 1`)
	if err := e.Brokers.Round(t.Context()); !errors.Is(err, store.ErrNewerSchema) {
		t.Fatalf("heartbeat: %v, want ErrNewerSchema", err)
	}
	wantUpgradeAdvice(t, "Ready", e.Ready(t.Context()))
}

func TestMaxDeliveriesSparesSegmentOfNewerVersion(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	push := func(partition string) {
		if got := e.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: partition, Value: []byte("1")}})[0]; got.Err != nil {
			t.Fatal(got.Err)
		}
	}
	push("newer")
	setSegmentVersion(t, e, 0, 200)
	enginetest.Query[int](t, e.DB, `UPDATE queues SET max_deliveries = 2 RETURNING 1`)
	for range 5 {
		push("readable")
		poll.NoError(t, "the readable partition is served", func() error {
			got, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Partitions: 2, Batch: 10, AutoAck: true})
			if len(got) == 0 {
				return cmp.Or(err, errors.New("the pop is empty"))
			}
			return nil
		})
		storetest.NewClock(t, e.DB).Advance(time.Hour)
		_, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Partition: "newer", Batch: 10})
		wantUpgradeAdvice(t, "pop", err)
	}
	if n := enginetest.Query[int](t, e.DB, `SELECT count(*) FROM dead_letters`); n != 0 {
		t.Errorf("%d messages were dead-lettered without being delivered", n)
	}
}
