//go:build long

package storage_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// sparseQueue creates the queue "q" with one message in each of 300 partitions. It adds n empty ones,
// whose numbers start after a large gap and have gaps between them.
func sparseQueue(t *testing.T, e *enginetest.Broker, db *store.DB, n int) {
	t.Helper()
	var msgs []queentype.Message
	for i := range 300 {
		msgs = append(msgs, enginetest.Msg("q", strconv.Itoa(i), "id", "1"))
	}
	for _, got := range e.Push(t.Context(), msgs) {
		if got.Err != nil {
			t.Fatal(got.Err)
		}
	}
	enginetest.Query[int](t, db, `
		WITH added AS (INSERT INTO log_partitions (queue_id, number, name)
		               SELECT q.id, 1000000 + 2 * i, 'empty-' || i FROM queues q, generate_series(0, $1 - 1) i WHERE q.name = 'q')
		SELECT 1`, n)
}

func TestAListOfAllOffsetsOmitsLargeQueues(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.KafkaPartitionsMax = 3 })
	for topic, partitions := range map[string]int{"fits": 3, "large": 4} {
		enginetest.CreateTopic(t, e, topic, partitions)
		if _, err := e.Seek(t.Context(), "g", topic, "", queentype.SeekTo{End: true}); err != nil {
			t.Fatal(err)
		}
	}
	got, err := e.FetchOffsets(t.Context(), "g", nil)
	if err != nil || len(got) != 3 || got[0].Partition.Queue.Name != "fits" {
		t.Errorf("%+v, %v", got, err)
	}
}

// A request for one partition takes the path without batches.
func TestBatchesAgreeWithSinglePartitions(t *testing.T) {
	t.Parallel()
	const partitions = 503
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	written := []int32{0, 1, 2, 499, 500, 502}
	for _, topic := range []string{"batched", "single"} {
		enginetest.CreateTopic(t, e, topic, partitions)
		for round := range 4 {
			var msgs []queentype.Message
			for _, n := range written[round:] {
				value := "1"
				if n == 499 { // too large for a batch of lookups, even if compressed
					for range 3000 {
						value += strconv.FormatUint(rand.Uint64(), 36)
					}
				}
				msgs = append(msgs, enginetest.Msg(topic, strconv.Itoa(int(n)), fmt.Sprint(round), value))
			}
			e.Push(t.Context(), msgs)
		}
	}

	purges := func(topic string) (ts []queentype.Truncation) {
		for n := range int32(partitions) {
			ts = append(ts, queentype.Truncation{Partition: enginetest.At(topic, n), Before: int64(n % 3)}) // some are out of range
		}
		return append(ts, queentype.Truncation{Partition: enginetest.At(topic, 502), Before: 3}, queentype.Truncation{Partition: enginetest.At(topic, 1), Before: queentype.ToLogEnd})
	}
	batched := e.Truncate(t.Context(), purges("batched"))
	for i, one := range purges("single") {
		want := e.Truncate(t.Context(), []queentype.Truncation{one})[0]
		if got := batched[i]; got.LogStart != want.LogStart || fmt.Sprint(got.Err) != fmt.Sprint(want.Err) {
			t.Errorf("purge %+v: %+v in a batch, %+v alone", one, got, want)
		}
	}
	const starts = `SELECT string_agg(p.start_offset::text, '' ORDER BY p.number) FROM log_partitions p JOIN queues q ON q.id = p.queue_id WHERE q.name = $1`
	if got, want := enginetest.Query[string](t, db, starts, "batched"), enginetest.Query[string](t, db, starts, "single"); got != want || !strings.HasPrefix(got, "022") {
		t.Errorf("log starts %s, want %s", got, want)
	}

	for _, at := range enginetest.Query[[]int64](t, db, `SELECT array_agg(DISTINCT max_timestamp + d) FROM log_segments, generate_series(0, 1) d`) {
		var qs []queentype.OffsetQuery
		for n := range int32(partitions) {
			qs = append(qs, queentype.OffsetQuery{Partition: enginetest.At("batched", n), Timestamp: at, CurrentEpoch: -1})
		}
		qs[3].Timestamp = queentype.AtEnd
		got, err := e.Offsets(t.Context(), qs)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range append(written, 3, 4) {
			if want, err := e.Offsets(t.Context(), qs[n:n+1]); err != nil || got[n] != want[0] {
				t.Errorf("partition %d at %d: %+v in a batch; alone %+v, %v", n, at, got[n], want, err)
			}
		}
	}
}

func TestAPurgeTellsADeletedPartitionFromADeletedQueue(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "q", 3)
	ts := []queentype.Truncation{{Partition: enginetest.At("q", 0)}, {Partition: enginetest.At("q", 1)}, {Partition: enginetest.At("q", 2)}}
	e.Truncate(t.Context(), ts) // caches the partitions
	enginetest.Query[int](t, db, `DELETE FROM log_partitions WHERE number = 1 RETURNING 1`)
	if got := e.Truncate(t.Context(), ts); got[0].Err != nil || !errors.Is(got[1].Err, queentype.ErrUnknownPartition) || got[2].Err != nil {
		t.Errorf("%+v", got)
	}
}

// lateContext reports a deadline in the past once, and never ends.
type lateContext struct {
	context.Context //nolint:containedctx // it is a context
	asked           atomic.Bool
}

func (c *lateContext) Deadline() (time.Time, bool) {
	first := c.asked.CompareAndSwap(false, true)
	return time.Now().Add(-time.Second), first
}

func TestFindIDReturnsWhatItFoundBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "q", 600)
	for _, n := range []string{"0", "599"} {
		e.Push(t.Context(), []queentype.Message{enginetest.Msg("q", n, "x", "1")})
	}
	query := queentype.IDQuery{Queue: "q", ID: []byte("x")}
	if got, err := e.Reader.FindID(&lateContext{Context: t.Context()}, query); err != nil || len(got.Matches) != 1 || got.Complete || !got.TimedOut {
		t.Errorf("late: %+v, %v", got, err)
	}
	enginetest.Query[int](t, db, `WITH gap AS (DELETE FROM log_partitions WHERE number BETWEEN 200 AND 550) SELECT 1`)
	if got, err := e.FindID(t.Context(), query); err != nil || len(got.Matches) != 2 || !got.Complete || got.TimedOut {
		t.Errorf("in time, across a gap: %+v, %v", got, err)
	}
}
