//go:build long

package write_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// fixture is an engine with its own schema and direct access to the database.
type fixture struct {
	*enginetest.Broker
	t    *testing.T
	db   *store.DB
	pool *pgxpool.Pool
	mode func(*queen.Config)
}

func (r *fixture) push(queue, id string) queentype.Pushed {
	r.t.Helper()
	return enginetest.PushOne(r.t, r.Broker, queue, id)
}

func (r *fixture) window(queue string, seconds int) {
	r.t.Helper()
	if _, err := r.Configure(r.t.Context(), queue, queentype.OptionsPatch{Merge: true, DedupWindowSeconds: &seconds}); err != nil {
		r.t.Fatal(err)
	}
}

// age lets time pass, and replaces the broker with one that must load the window.
func (r *fixture) age(seconds int) {
	r.t.Helper()
	storetest.NewClock(r.t, r.db).Advance(time.Duration(seconds) * time.Second)
	r.reopen()
}

// reopen replaces the engine with a new engine whose caches are empty.
func (r *fixture) reopen() {
	r.t.Helper()
	r.Broker = enginetest.Open(r.t, storetest.Open(r.t, r.db), r.mode)
}

func (r *fixture) want(got queentype.Pushed, status queentype.PushStatus, original queentype.Pushed) {
	r.t.Helper()
	if got.Err != nil || got.Status != status {
		r.t.Fatalf("%+v, want %s", got, status)
	}
	if status == queentype.Duplicate && (got.MessageID != original.MessageID || got.Offset != original.Offset) {
		r.t.Fatalf("%+v, want it to name %+v", got, original)
	}
}

// Every edge case must give the same results with the dedup cache on, off and too small to
// hold anything.
func TestDeduplicationEdgeCases(t *testing.T) {
	t.Parallel()
	runEdges(t, func(*queen.Config) {})
}

func runEdges(t *testing.T, mode func(*queen.Config)) {
	for edge, f := range edges {
		t.Run(edge, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			f(&fixture{Broker: enginetest.Open(t, db, mode), t: t, db: db, pool: storetest.Pool(t, db), mode: mode})
		})
	}
}

var edges = map[string]func(*fixture){
	"a rejected message does not claim its id": func(r *fixture) {
		got := r.Push(r.t.Context(), []queentype.Message{
			{Queue: "q", ID: []byte("a"), Value: make([]byte, 2<<20)}, // the limit is just over 1 MiB
			{Queue: "q", ID: []byte("a"), Value: []byte("1")},
			{Queue: "q", ID: []byte("a"), Value: []byte("2")},
		})
		if got[0].Status != queentype.Failed || !errors.Is(got[0].Err, queentype.ErrTooLarge) {
			r.t.Fatalf("%+v, want it refused as too large", got[0])
		}
		r.want(got[1], queentype.Queued, queentype.Pushed{})
		r.want(got[2], queentype.Duplicate, got[1])
	},
	"original deleted by retention": func(r *fixture) {
		first := r.push("q", "a")
		r.push("q", "b")
		p, _, err := r.Partitions(r.t.Context(), "q", 0, 0)
		if err != nil {
			r.t.Fatal(err)
		}
		if _, err := storetest.RaiseLogStart(r.t, r.db, p[0].ID, 1); err != nil {
			r.t.Fatal(err)
		}
		r.want(r.push("q", "a"), queentype.Duplicate, queentype.Pushed{MessageID: uuid.Nil, Offset: first.Offset})
	},
	"other partition, other queue": func(r *fixture) {
		r.push("q", "a")
		other := r.Push(r.t.Context(), []queentype.Message{{Queue: "q", Partition: "p2", ID: []byte("a"), Value: []byte("1")}, {Queue: "q2", ID: []byte("a"), Value: []byte("1")}})
		r.want(other[0], queentype.Queued, queentype.Pushed{})
		r.want(other[1], queentype.Queued, queentype.Pushed{})
	},
	"window 0 probes nothing and acks resolve": func(r *fixture) {
		r.window("q", 0)
		r.push("q", "a")
		r.want(r.push("q", "a"), queentype.Queued, queentype.Pushed{})
		for offset := range int64(2) { // a batch ends before a repeated id
			p := enginetest.PopBatch(r.t, r.Broker, queentype.PopRequest{Queue: "q", Batch: 5})
			r.reopen() // the cached lease is gone, so the stored hashes are used
			if len(p.Messages) != 1 || p.Messages[0].Offset != offset {
				r.t.Fatalf("%+v, want only offset %d", p.Messages, offset)
			}
			enginetest.AckAll(r.t, r.Broker, p, queentype.AckCompleted)
		}
	},
	"configure is a full replace, merge keeps": func(r *fixture) {
		r.window("q", 60)
		c, err := r.Configure(r.t.Context(), "q", queentype.OptionsPatch{Merge: true})
		if err != nil || c.Queue.Options.DedupWindowSeconds != 60 {
			r.t.Fatalf("%+v, %v after a merge without the window, want 60", c.Queue.Options, err)
		}
		c, err = r.Configure(r.t.Context(), "q", queentype.OptionsPatch{})
		if err != nil || c.Queue.Options.DedupWindowSeconds != 3600 || c.Before.DedupWindowSeconds != 60 {
			r.t.Fatalf("%+v, before %+v, %v after a replace without the window, want 3600", c.Queue.Options, c.Before, err)
		}
	},
	"a failed write never remembers the id": func(r *fixture) {
		r.push("q", "warm")
		refuse := func(on bool) {
			r.t.Helper()
			sql := `ALTER TABLE log_segments DROP CONSTRAINT broken`
			if on {
				sql = `ALTER TABLE log_segments ADD CONSTRAINT broken CHECK (base_offset < 1) NOT VALID`
			}
			if _, err := r.pool.Exec(r.t.Context(), sql); err != nil {
				r.t.Fatal(err)
			}
		}
		refuse(true)
		got := r.Push(r.t.Context(), []queentype.Message{{Queue: "q", ID: []byte("a"), Value: []byte("1")}, {Queue: "q", ID: []byte("a"), Value: []byte("2")}})
		for _, p := range got {
			if p.Status != queentype.Failed || !errors.Is(p.Err, queentype.ErrUnavailable) {
				r.t.Fatalf("%+v, want the leader's error for both", p)
			}
		}
		refuse(false)
		r.want(r.push("q", "a"), queentype.Queued, queentype.Pushed{})
	},
	"one of ten that the database refuses": func(r *fixture) {
		var msgs []queentype.Message
		for i := range 10 {
			msgs = append(msgs, queentype.Message{Queue: "q", Partition: fmt.Sprint("p", i), ID: []byte("a"), Value: fmt.Append(nil, i)})
			r.Push(r.t.Context(), []queentype.Message{{Queue: "q", Partition: fmt.Sprint("p", i), ID: []byte("warm"), Value: []byte("0")}})
		}
		p5, err := r.Catalog.EnsurePartition(r.t.Context(), "q", "p5")
		if err != nil {
			r.t.Fatal(err)
		}
		exec := func(sql string) {
			r.t.Helper()
			if _, err := r.pool.Exec(r.t.Context(), sql); err != nil {
				r.t.Fatal(err)
			}
		}
		exec(fmt.Sprintf(`ALTER TABLE log_segments ADD CONSTRAINT poisoned CHECK (partition_id <> %d) NOT VALID`, p5.ID))
		first := r.Push(r.t.Context(), msgs)
		if first[5].Status != queentype.Failed {
			r.t.Fatalf("%+v, want the refused one to fail", first[5])
		}
		exec(`ALTER TABLE log_segments DROP CONSTRAINT poisoned`)
		for i, p := range r.Push(r.t.Context(), msgs) {
			if first[i].Status == queentype.Failed {
				r.want(p, queentype.Queued, queentype.Pushed{})
			} else {
				r.want(p, queentype.Duplicate, first[i])
			}
			if got := enginetest.FetchAll(r.t, r.Broker, "q", fmt.Sprint("p", i)); len(got) != 2 || string(got[1].Value) != fmt.Sprint(i) {
				r.t.Errorf("p%d has %d messages, want the one pushed, once", i, len(got))
			}
		}
	},
	"two brokers, one id": func(r *fixture) {
		other := enginetest.Open(r.t, storetest.Open(r.t, r.db), r.mode)
		for i := range 30 {
			id := fmt.Sprint("id-", i)
			second := make(chan queentype.Pushed)
			go func() {
				second <- other.Push(context.WithoutCancel(r.t.Context()), []queentype.Message{{Queue: "q", ID: []byte(id), Value: []byte("2")}})[0]
			}()
			a, b := r.push("q", id), <-second
			if b.Err != nil || (a.Status == queentype.Queued) == (b.Status == queentype.Queued) || a.MessageID != b.MessageID || a.Offset != b.Offset {
				r.t.Fatalf("%s: %+v and %+v, want one queued and both naming it", id, a, b)
			}
		}
	},
	"a duplicate does not renew the window": func(r *fixture) {
		first := r.push("q", "a")
		r.age(3599 - 60) // a minute to spare, for slow machines
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		r.age(62)
		r.want(r.push("q", "a"), queentype.Queued, queentype.Pushed{})
	},
	"stored twice while the window was 0": func(r *fixture) {
		r.window("q", 0)
		first := r.push("q", "a")
		r.age(100)
		second := r.push("q", "a")
		r.window("q", 3600)
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		r.window("q", 50)
		r.want(r.push("q", "a"), queentype.Duplicate, second)
	},
	"window shorter than the id index's retention": func(r *fixture) {
		r.window("q", 60)
		r.push("q", "a")
		r.age(62)
		var rows int
		if err := r.pool.QueryRow(r.t.Context(), `SELECT count(*) FROM log_txns`).Scan(&rows); err != nil || rows != 1 {
			r.t.Fatalf("%d id index rows, %v; want the id still there", rows, err)
		}
		r.want(r.push("q", "a"), queentype.Queued, queentype.Pushed{})
	},
	"an id too long or empty": func(r *fixture) {
		got := r.Push(r.t.Context(), []queentype.Message{
			{Queue: "q", ID: []byte(strings.Repeat("x", 65_536)), Value: []byte("1")},
			{Queue: "q", ID: []byte{}, Value: []byte("1")},
			{Queue: "q", ID: []byte(strings.Repeat("x", 65_535)), Value: []byte("1")},
		})
		if !errors.Is(got[0].Err, queentype.ErrInvalidRequest) || !errors.Is(got[1].Err, queentype.ErrInvalidRequest) || got[2].Status != queentype.Queued {
			r.t.Fatalf("%v, %v, %s; want two refused and one queued", got[0].Err, got[1].Err, got[2].Status)
		}
		if n := len(enginetest.FetchAll(r.t, r.Broker, "q", "")); n != 1 {
			r.t.Fatalf("%d messages stored, want 1", n)
		}
	},
	"in a transaction everything rolls back": func(r *fixture) {
		first := r.push("q", "a")
		tx := func() queentype.Transaction {
			return queentype.Transaction{
				Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "b", "1"), enginetest.Msg("q", "", "a", "1"), enginetest.Msg("other", "", "", "1"))},
				KV:         []queentype.KVOp{{Op: queentype.KVIncr, NS: "n", Key: "sum", Delta: "1", Forever: true}},
			}
		}
		for range 2 {
			got := enginetest.Transact(r.t, r.Broker, tx())
			if got.Reason != queentype.RollbackDuplicate || got.Failed != 1 || got.Pushed[1].MessageID != first.MessageID || got.Pushed[1].Offset != first.Offset {
				r.t.Fatalf("%+v, want a duplicate of %+v", got, first)
			}
			r.reopen() // also with an empty cache
		}
		if sum := r.MustKV(r.t, queentype.KVOp{Op: queentype.KVGet, NS: "n", Key: "sum"}); sum.Applied {
			r.t.Fatalf("the counter is %s, want none", sum.Value)
		}
		r.want(r.push("q", "b"), queentype.Queued, queentype.Pushed{}) // not remembered
		r.age(3599 + 62)
		if got := enginetest.Transact(r.t, r.Broker, tx()); got.Reason != httptxn.RollbackNone || got.Pushed[1].Status != queentype.Queued {
			r.t.Fatalf("after the window: %+v", got)
		}
	},
	"in a transaction an id repeated is stored once": func(r *fixture) {
		for _, seconds := range []int{3600, 0} {
			q := fmt.Sprint("q", seconds)
			r.window(q, seconds)
			got := enginetest.Transact(r.t, r.Broker, queentype.Transaction{Operations: []queentype.Operation{
				enginetest.PushOp(enginetest.Msg(q, "", "a", "1"), enginetest.Msg(q, "Default", "a", "2")), enginetest.PushOp(enginetest.Msg(q, "p", "a", "3"), enginetest.Msg(q, "", "a", "4")),
			}})
			p := got.Pushed
			if got.Reason != httptxn.RollbackNone || p[0].Status != queentype.Queued || p[2].Status != queentype.Queued {
				r.t.Fatalf("window %d: %+v", seconds, got)
			}
			r.want(p[1], queentype.Duplicate, p[0])
			r.want(p[3], queentype.Duplicate, p[0])
			if n := len(enginetest.FetchAll(r.t, r.Broker, q, "")); n != 1 {
				r.t.Fatalf("window %d: %d messages stored, want 1", seconds, n)
			}
		}
	},
	"in a transaction an original that is deleted": func(r *fixture) {
		r.push("q", "a")
		r.push("q", "b")
		p, _, err := r.Partitions(r.t.Context(), "q", 0, 0)
		if err != nil {
			r.t.Fatal(err)
		}
		if _, err := storetest.RaiseLogStart(r.t, r.db, p[0].ID, 1); err != nil {
			r.t.Fatal(err)
		}
		got := enginetest.Transact(r.t, r.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}})
		if got.Reason != queentype.RollbackDuplicate || got.Pushed[0].MessageID != uuid.Nil || got.Pushed[0].Offset != 0 {
			r.t.Fatalf("%+v, want a duplicate of offset 0 without an id", got)
		}
	},
	"ids stored by a transaction are deduplicated": func(r *fixture) {
		got := enginetest.Transact(r.t, r.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"), enginetest.Msg("q", "", "", "2"))}})
		r.want(r.push("q", "a"), queentype.Duplicate, got.Pushed[0])
		r.want(r.push("q", got.Pushed[1].MessageID.String()), queentype.Duplicate, got.Pushed[1])
		again := enginetest.Transact(r.t, r.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}})
		r.want(again.Pushed[0], queentype.Duplicate, got.Pushed[0])
	},
	"a window that another broker changed": func(r *fixture) {
		other := enginetest.Open(r.t, storetest.Open(r.t, r.db), r.mode)
		first := r.push("q", "a")
		enginetest.Transact(r.t, other, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "b", "1"))}}) // it knows the queue now
		r.window("q", 0)
		if got := enginetest.Transact(r.t, other, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}}); got.Reason != httptxn.RollbackNone ||
			got.Pushed[0].Status != queentype.Queued || got.Pushed[0].Offset != 2 {
			r.t.Fatalf("%+v, want it stored under the new window", got)
		}
		r.window("q", 3600)
		got := enginetest.Transact(r.t, other, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}})
		if got.Reason != queentype.RollbackDuplicate {
			r.t.Fatalf("%+v, want a duplicate under the new window", got)
		}
		r.want(got.Pushed[0], queentype.Duplicate, first)
	},
	"a queue that another broker deleted": func(r *fixture) {
		other := enginetest.Open(r.t, storetest.Open(r.t, r.db), r.mode)
		r.push("q", "a")
		enginetest.Transact(r.t, other, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "b", "1"))}})
		if _, err := r.DeleteQueue(r.t.Context(), queentype.QueueRef{Name: "q"}); err != nil {
			r.t.Fatal(err)
		}
		got := enginetest.Transact(r.t, other, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}})
		if got.Reason != httptxn.RollbackNone || got.Pushed[0].Status != queentype.Queued || got.Pushed[0].Offset != 0 {
			r.t.Fatalf("%+v, want it in a recreated queue", got)
		}
	},
	"consumed ids stay known": func(r *fixture) {
		for _, auto := range []bool{true, false} {
			id := fmt.Sprint("auto-", auto)
			first := r.push("q", id)
			p := enginetest.PopBatch(r.t, r.Broker, queentype.PopRequest{Queue: "q", AutoAck: auto, Batch: 9})
			r.want(r.push("q", id), queentype.Duplicate, first)
			if !auto {
				enginetest.AckAll(r.t, r.Broker, p, queentype.AckCompleted)
			}
			r.want(r.push("q", id), queentype.Duplicate, first)
		}
	},
	"the window ends to the microsecond": func(r *fixture) {
		clock := storetest.NewClock(r.t, r.db)
		first := r.push("q", "a")
		var stored time.Time
		if err := r.pool.QueryRow(r.t.Context(), `SELECT created_at FROM log_txns`).Scan(&stored); err != nil {
			r.t.Fatal(err)
		}
		clock.Stop(stored.Add(time.Hour))
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		clock.Stop(stored.Add(time.Hour + time.Microsecond))
		r.want(r.push("q", "a"), queentype.Queued, queentype.Pushed{})
	},
	"the database's clock jumps forward": func(r *fixture) {
		clock := storetest.NewClock(r.t, r.db)
		first := r.push("q", "a")
		clock.Advance(50 * time.Minute)
		second := r.push("q", "b")
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		clock.Advance(50 * time.Minute)
		again := r.push("q", "a")
		r.want(again, queentype.Queued, queentype.Pushed{})
		r.want(r.push("q", "a"), queentype.Duplicate, again)
		r.want(r.push("q", "b"), queentype.Duplicate, second)
	},
	"the database's clock jumps back": func(r *fixture) { // expired ids are inside the window again
		clock := storetest.NewClock(r.t, r.db)
		first := r.push("q", "a")
		clock.Advance(2 * time.Hour)
		second := r.push("q", "b") // and now the broker has seen that time
		clock.Advance(-2 * time.Hour)
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		tx := enginetest.Transact(r.t, r.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "a", "1"))}})
		if tx.Reason != queentype.RollbackDuplicate {
			r.t.Fatalf("%+v, want a duplicate of %+v", tx, first)
		}
		r.want(tx.Pushed[0], queentype.Duplicate, first)
		enginetest.Schedule(r.t, r.Broker, queentype.TimerOp{Queue: "q", Key: "timer", ID: []byte("a"), Payload: []byte("1")})
		enginetest.UntilFired(r.t, r.Broker, "q")
		if n := len(enginetest.FetchAll(r.t, r.Broker, "q", "")); n != 2 {
			r.t.Fatalf("%d messages after a timer for a, want 2", n)
		}
		r.want(r.push("q", "b"), queentype.Duplicate, second)
		r.want(r.push("q", "c"), queentype.Queued, queentype.Pushed{})
		clock.Advance(-time.Hour)
		r.want(r.push("q", "a"), queentype.Duplicate, first)
		r.want(r.push("q", "d"), queentype.Queued, queentype.Pushed{})
		r.want(r.push("q", "b"), queentype.Duplicate, second)
	},
	"many ids, some old, in another broker's cache": func(r *fixture) {
		other := enginetest.Open(r.t, storetest.Open(r.t, r.db), r.mode)
		originals := map[string]queentype.Pushed{}
		for round := range 12 {
			eng := []*enginetest.Broker{r.Broker, other}[round%2]
			var msgs []queentype.Message
			for i := range 100 {
				n := round*60 + i // 40 of them were in the round before
				msgs = append(msgs, queentype.Message{Queue: "q", ID: fmt.Append(nil, n), Value: []byte("x")})
			}
			for i, p := range eng.Push(r.t.Context(), msgs) {
				id := string(msgs[i].ID)
				if o, known := originals[id]; known {
					r.want(p, queentype.Duplicate, o)
				} else {
					r.want(p, queentype.Queued, queentype.Pushed{})
					originals[id] = p
				}
			}
		}
	},
}

// Setting the window to 0 on any broker frees the partition's dedup cache entry, with or
// without a later push.
func TestAPartitionWithoutAWindowTakesNoMemory(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	r := &fixture{Broker: enginetest.Open(t, db), t: t, db: db, pool: storetest.Pool(t, db)}
	other := enginetest.Open(t, storetest.Open(t, db))
	entries := func(e *enginetest.Broker, want int64) {
		t.Helper()
		if n := e.DedupCache.Stats().Entries; n != want {
			t.Fatalf("%d entries, want %d", n, want)
		}
	}
	first := r.push("q", "a")
	entries(r.Broker, 1)
	r.window("q", 0)
	entries(r.Broker, 0)
	r.push("q", "a")
	entries(r.Broker, 0)
	r.window("q", 3600)
	r.want(r.push("q", "a"), queentype.Duplicate, first)
	enginetest.PushOne(t, other, "p", "a") // this broker does not poll for changes
	entries(other, 1)
	r.window("p", 0)
	entries(other, 1)
	enginetest.PushOne(t, other, "p", "b") // it learns of the change from its own write
	entries(other, 0)
	r.window("p", 3600)
	r.want(enginetest.PushOne(t, other, "p", "a"), queentype.Duplicate, queentype.Pushed{MessageID: enginetest.FetchAll(t, other, "p", "")[0].ID})
}
