//go:build long

package storage_test

import (
	"errors"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestTruncateHidesLowerOffsets(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 1)
	for range 4 {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 5))
		enginetest.AppendBatch(t, other, enginetest.At("t", 0), enginetest.KafkaBatch(t, 5)) // fills both caches
	}
	f := func(before, want int64, is error) {
		t.Helper()
		got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: before}})[0]
		if !errors.Is(got.Err, is) || got.LogStart != want {
			t.Fatalf("before %d: %+v, want %d, %v", before, got, want, is)
		}
	}
	f(41, -1, queentype.ErrOffsetOutOfRange)
	f(-2, -1, queentype.ErrOffsetOutOfRange)
	f(12, 12, nil)
	f(3, 12, nil) // the log start never decreases
	f(12, 12, nil)
	for name, b := range map[string]*enginetest.Broker{"here": e, "fresh": enginetest.Open(t, storetest.Open(t, db))} {
		for offset, bad := range map[int64]bool{11: true, 12: false} {
			got, err := b.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: offset, CurrentEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
			if err != nil || errors.Is(got[0].Err, queentype.ErrOffsetOutOfRange) != bad {
				t.Fatalf("%s, offset %d: %v, %v", name, offset, got[0].Err, err)
			}
		}
	}
	if got := enginetest.FetchFrom(t, e, "t", "0", 12); len(got) != 28 || got[0].Offset != 12 {
		t.Fatalf("%d messages from %d on, want 28 from 12", len(got), got[0].Offset)
	}
	f(queentype.ToLogEnd, 40, nil)
	f(queentype.ToLogEnd, 40, nil)
	if got := enginetest.AppendBatch(t, other, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1)); got.BaseOffset != 40 || got.LogStart != 40 {
		t.Fatalf("%+v, want the offsets to continue", got)
	}
	if got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 7)}, {Partition: enginetest.At("none", 0)}}); !errors.Is(got[0].Err, queentype.ErrUnknownPartition) || !errors.Is(got[1].Err, queentype.ErrUnknownQueue) {
		t.Fatalf("%+v", got)
	}
}

// A push is a duplicate even after its original was deleted.
func TestTruncateKeepsIDsDeduplicated(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	first := enginetest.PushOne(t, e, "q", "a")
	if got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("q", 0), Before: queentype.ToLogEnd}})[0]; got.Err != nil || got.LogStart != 1 {
		t.Fatalf("%+v", got)
	}
	if again := enginetest.PushOne(t, e, "q", "a"); again.Status != queentype.Duplicate || again.Offset != first.Offset || again.MessageID != uuid.Nil {
		t.Fatalf("%+v, want a duplicate at %d without an id", again, first.Offset)
	}
}

func TestTruncateFollowsAPolicyThatAnotherBrokerHasJustSet(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	stale := enginetest.Open(t, storetest.Open(t, e.DB))
	enginetest.CreateTopic(t, e.Broker, "t", 1)
	enginetest.AppendPairs(t, stale, "t", enginetest.KeyValue("k", "v"))
	for _, want := range []queentype.Truncated{{LogStart: -1, Err: queentype.ErrPolicy}, {LogStart: 1}} {
		e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, CleanupCompact: new(true), CleanupDelete: new(want.Err == nil)})))
		got := stale.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: queentype.ToLogEnd}})[0]
		if !errors.Is(got.Err, want.Err) || got.LogStart != want.LogStart {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
