//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Each case stores an id, changes something, and checks FindID against the next push.
func TestFindIDAgreesWithTheNextPush(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, pool := enginetest.Open(t, db, func(c *queen.Config) { c.DedupCacheOff = true }), storetest.Pool(t, db)
	for _, c := range []struct {
		name      string
		options   queentype.OptionsPatch
		generated bool
		truncated bool
		age       time.Duration
		sql       []string
		window    time.Duration // 0: not deduplicated
	}{
		{name: "in the window", window: time.Hour},
		{name: "generated id", generated: true, window: time.Hour},
		{name: "message deleted", truncated: true, window: time.Hour},
		{name: "window off", options: queentype.OptionsPatch{DedupWindowSeconds: new(0)}},
		{name: "last of dedupMaxIds", options: queentype.OptionsPatch{DedupMaxIDs: new(int64(2))}, window: time.Hour},
		{name: "past dedupMaxIds", options: queentype.OptionsPatch{DedupMaxIDs: new(int64(1))}},
		{name: "own time to live", sql: []string{`UPDATE log_txns SET ttls = '{0,1800000}' WHERE partition_id = $1`}, window: 30 * time.Minute},
		{name: "window over", age: 2 * time.Hour},
		{name: "id purged", age: 2 * time.Hour, sql: []string{`SELECT txns_purge($1, 100, 1000000, 900, 86400)`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := e.Configure(t.Context(), c.name, c.options); err != nil {
				t.Fatal(err)
			}
			m := queentype.Message{Queue: c.name, ID: []byte("wanted")}
			if c.generated {
				m.ID = nil
			}
			first := e.Push(t.Context(), []queentype.Message{{Queue: c.name, ID: []byte("before")}, m})[1]
			e.Push(t.Context(), []queentype.Message{{Queue: c.name, ID: []byte("after")}})
			m.ID = first.TransactionID
			parts, _, err := e.Partitions(t.Context(), c.name, 0, 1)
			if err != nil {
				t.Fatal(err)
			}
			storetest.NewClock(t, db).Advance(c.age)
			for _, sql := range c.sql {
				if _, err := pool.Exec(t.Context(), storetest.SQL(sql), parts[0].ID); err != nil {
					t.Fatal(err)
				}
			}
			if c.truncated {
				e.Truncate(t.Context(), []queentype.Truncation{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: c.name}}, Before: 2}})
			}

			got, err := e.FindID(t.Context(), queentype.IDQuery{Queue: c.name, ID: m.ID})
			if err != nil || len(got.Matches) != 1 || !got.Complete {
				t.Fatalf("FindID = %+v, %v", got, err)
			}
			match := got.Matches[0]
			if match.Offset != 1 || match.Stored == c.truncated || match.Stored && match.MessageID != first.MessageID {
				t.Errorf("found %+v, pushed %+v", match, first)
			}
			if window := max(match.DeduplicatedUntil.Sub(match.StoredAt), 0); window != c.window {
				t.Errorf("deduplicated for %s, want %s", window, c.window)
			}
			if again := e.Push(t.Context(), []queentype.Message{m})[0]; (again.Status == queentype.Duplicate) != (c.window > 0) {
				t.Errorf("the next push: %+v", again)
			}
			if got, err := e.FindID(t.Context(), queentype.IDQuery{Queue: c.name, ID: []byte("absent")}); err != nil || len(got.Matches) != 0 || !got.Complete {
				t.Errorf("FindID of an absent id = %+v, %v", got, err)
			}
		})
	}

	t.Run("many partitions", func(t *testing.T) {
		if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "wide", Partitions: 600, Options: queentype.DefaultOptions()}); err != nil {
			t.Fatal(err)
		}
		for _, n := range []int{0, 249, 250, 599} {
			e.Push(t.Context(), []queentype.Message{{Queue: "wide", Partition: strconv.Itoa(n), ID: []byte("x")}})
		}
		for partition, want := range map[string]int{"": 4, "250": 1, "1": 0} {
			if got, err := e.FindID(t.Context(), queentype.IDQuery{Queue: "wide", Partition: partition, ID: []byte("x")}); err != nil || len(got.Matches) != want {
				t.Errorf("partition %q: %+v, %v; want %d matches", partition, got, err, want)
			}
		}
		for want, q := range map[error]queentype.IDQuery{
			queentype.ErrUnknownQueue:     {Queue: "absent", ID: []byte("x")},
			queentype.ErrUnknownPartition: {Queue: "wide", Partition: "600", ID: []byte("x")},
			queentype.ErrInvalidRequest:   {Queue: "wide"},
		} {
			if _, err := e.FindID(t.Context(), q); !errors.Is(err, want) {
				t.Errorf("FindID(%+v): %v, want %v", q, err, want)
			}
		}
	})
}

func TestFindIDListsEveryCopy(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.DedupCacheOff = true })
	window := func(seconds int) {
		t.Helper()
		if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupWindowSeconds: &seconds}); err != nil {
			t.Fatal(err)
		}
	}
	push := func(partition string, copies int) {
		t.Helper()
		for range copies { // one request would store an id only once
			pushed := e.Push(t.Context(), []queentype.Message{enginetest.Msg("q", partition, "x", "1")})[0]
			if pushed.Status != queentype.Queued {
				t.Fatalf("push: %+v", pushed)
			}
		}
	}
	find := func() (places []string, complete bool) {
		t.Helper()
		found, err := e.FindID(t.Context(), queentype.IDQuery{Queue: "q", ID: []byte("x")})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range found.Matches {
			places = append(places, fmt.Sprint(m.Partition, m.Offset, " ", !m.DeduplicatedUntil.IsZero()))
		}
		return places, found.Complete
	}
	window(0)
	for _, partition := range []string{"a", "b"} {
		push(partition, 2)
		e.Push(t.Context(), []queentype.Message{enginetest.Msg("q", partition, "last", "1")})
	}
	storetest.NewClock(t, db).Advance(2 * time.Hour)
	enginetest.Query[int](t, db, `SELECT count(txns_purge(id, 100, 1000000, 900, 86400)) FROM log_partitions`)
	push("a", 2)
	window(3600)
	if got, complete := find(); !complete || fmt.Sprint(got) != "[a4 true a3 true a1 true a0 true b1 false b0 false]" {
		t.Errorf("copies in and below the index: %v, complete %t", got, complete)
	}

	window(0)
	push("a", 94)
	if got, complete := find(); !complete || len(got) != 100 {
		t.Errorf("as many copies as fit: %v, complete %t", got, complete)
	}
	push("a", 50)
	push("c", 1)
	if got, complete := find(); complete || len(got) != 100 || got[0] != "a148 false" || got[99] != "c0 false" {
		t.Errorf("too many copies: %v, complete %t", got, complete)
	}
}
