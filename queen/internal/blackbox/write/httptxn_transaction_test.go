//go:build long

package write_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// messages is the number of messages with the ids in-0, in-1, …. Transactions append others after them.
const messages = 6

// txModel is an in-memory model of the stored state.
type txModel struct {
	logs   map[[2]string][]string // queue, partition → ids, generated ones empty
	kv     *enginetest.KVModel
	timers map[string]bool
	next   int // committed offset of the group in the queue "in"
	done   map[int]bool
	lease  uuid.UUID
	end    int // of the lease, exclusive
}

func (m *txModel) clone() *txModel {
	c := *m
	c.logs = maps.Clone(m.logs)
	for k, v := range c.logs {
		c.logs[k] = slices.Clone(v)
	}
	c.kv = &enginetest.KVModel{Keys: maps.Clone(m.kv.Keys), Now: m.kv.Now}
	c.timers, c.done = maps.Clone(m.timers), maps.Clone(m.done)
	return &c
}

// apply returns the expected result of a transaction.
func (m *txModel) apply(tx queentype.Transaction, window map[string]bool) (reason queentype.Rollback, failed []int) {
	type placed struct{ ack, at int }
	at, inside := 0, map[[3]string]bool{}
	fail := func(r queentype.Rollback, at int) {
		if reason == httptxn.RollbackNone {
			reason = r
		}
		if reason == r {
			failed = append(failed, at)
		}
	}
	lost := -1
	var acks []placed
	for i, o := range tx.Operations {
		if o.Ack != nil {
			acks = append(acks, placed{i, at})
			at++
		}
		for _, p := range o.Push {
			part := p.Partition
			if part == "" {
				part = queentype.DefaultPartition
			}
			key, id := [2]string{p.Queue, part}, string(p.ID)
			switch {
			case id != "" && inside[[3]string{p.Queue, part, id}]:
			case id != "" && window[p.Queue] && slices.Contains(m.logs[key], id):
				fail(queentype.RollbackDuplicate, at)
			default:
				inside[[3]string{p.Queue, part, id}] = true
				m.logs[key] = append(m.logs[key], id)
			}
			at++
		}
	}
	// One repeated ack refuses all acks of its lease.
	repeats := false
	for off := range m.done {
		repeats = repeats || slices.ContainsFunc(acks, func(a placed) bool {
			ack := tx.Operations[a.ack].Ack
			return ack.LeaseID == m.lease && string(ack.TransactionID) == fmt.Sprint("in-", off)
		})
	}
	var given []int
	for _, a := range acks {
		ack := tx.Operations[a.ack].Ack
		var off int
		_, err := fmt.Sscanf(string(ack.TransactionID), "in-%d", &off)
		if err != nil || repeats || m.lease == uuid.Nil || ack.LeaseID != m.lease || off >= min(m.end, messages) || off < m.next {
			fail(queentype.RollbackAckRejected, a.at)
			continue
		}
		if ack.Status == queentype.AckCompleted {
			m.done[off] = true
		} else {
			given = append(given, off)
		}
	}
	back := slices.ContainsFunc(given, func(off int) bool { return !m.done[off] })
	for m.done[m.next] {
		delete(m.done, m.next)
		m.next++
	}
	if back || m.next >= m.end {
		m.lease = uuid.Nil
	}
	for i, o := range tx.KV {
		if ok, _ := m.kv.Apply(o); !ok && o.Required && lost < 0 {
			lost = i
			fail(queentype.RollbackKVPrecondition, at+i)
		}
	}
	for _, o := range tx.Timers {
		if o.Cancel {
			delete(m.timers, o.Key)
		} else {
			m.timers[o.Key] = true
		}
	}
	return reason, failed
}

func checkTransactions(t *rapid.T, brokers []*enginetest.Broker, prefix string) {
	in, wide, off := prefix+"in", prefix+"wide", prefix+"off"
	zero := 0
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	if _, err := brokers[0].Configure(ctx, off, queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	var first []queentype.Message
	for i := range messages {
		first = append(first, enginetest.Msg(in, "", fmt.Sprint("in-", i), "1"))
	}
	brokers[0].Push(ctx, first)
	parts, _, err := brokers[0].Partitions(ctx, in, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	partition := parts[0].ID
	window := map[string]bool{in: true, wide: true}
	m := &txModel{
		logs: map[[2]string][]string{}, kv: &enginetest.KVModel{Keys: map[string]enginetest.KVModelRow{}}, timers: map[string]bool{}, done: map[int]bool{},
	}
	for _, f := range first {
		m.logs[[2]string{in, queentype.DefaultPartition}] = append(m.logs[[2]string{in, queentype.DefaultPartition}], string(f.ID))
	}
	for range rapid.IntRange(1, 5).Draw(t, "transactions") {
		e := rapid.SampledFrom(brokers).Draw(t, "broker")
		if m.lease == uuid.Nil && m.next < messages {
			p, err := e.Pop(ctx, queentype.PopRequest{Queue: in, Partition: queentype.DefaultPartition, Group: "g", Batch: 3, Wait: time.Minute})
			if err != nil || len(p) == 0 {
				t.Fatalf("%+v, %v; want a batch from %d on", p, err, m.next)
			}
			m.lease = p[0].LeaseID
			m.end = int(p[0].Messages[len(p[0].Messages)-1].Offset) + 1
		}
		tx := drawTransaction(t, m, in, wide, off, partition, prefix)
		want := m.clone()
		reason, failed := want.apply(tx, window)
		got := enginetest.Transact(t, e, tx)
		// Any rejected ack may be reported. For other failures it must be the first.
		named := reason == httptxn.RollbackNone && got.Failed == -1 || reason == queentype.RollbackAckRejected && slices.Contains(failed, got.Failed) ||
			len(failed) > 0 && got.Failed == failed[0]
		if got.Reason != reason || !named {
			t.Fatalf("%q at %d (%v), want %q at %d", got.Reason, got.Failed, got.Err, reason, failed)
		}
		if (got.Lost != nil) != (reason == queentype.RollbackKVPrecondition) || got.Lost != nil && got.Lost.Applied {
			t.Fatalf("Lost is %+v, want the operation that did not apply", got.Lost)
		}
		if reason == httptxn.RollbackNone {
			for i, o := range tx.KV {
				if row, live := want.kv.Live(o.Key); live && got.KV[i].Applied && (o.Op == queentype.KVPut || o.Op == queentype.KVPutIfAbsent || o.Op == queentype.KVIncr) {
					row.Version = got.KV[i].Version
					want.kv.Keys[o.Key] = row
				}
			}
			m = want
		}
		checkTransacted(t, e, m, [3]string{in, wide, off}, partition, prefix)
	}
}

func drawTransaction(t *rapid.T, m *txModel, in, wide, off string, partition int64, ns string) queentype.Transaction {
	var tx queentype.Transaction
	for range rapid.IntRange(0, 3).Draw(t, "operations") {
		if m.lease != uuid.Nil && rapid.IntRange(0, 2).Draw(t, "ack") == 0 {
			a := &queentype.Ack{
				TransactionID: fmt.Append(nil, "in-", rapid.IntRange(m.next, m.end-1).Draw(t, "offset")),
				PartitionID:   partition, LeaseID: m.lease, Group: "g", Status: queentype.AckCompleted,
			}
			switch rapid.IntRange(0, 9).Draw(t, "kind") {
			case 0:
				a.Status = queentype.AckRetry
			case 1:
				a.LeaseID = uuid.New()
			case 2:
				a.TransactionID = []byte("nobody's")
			}
			tx.Operations = append(tx.Operations, queentype.Operation{Ack: a})
			continue
		}
		tx.Operations = append(tx.Operations, enginetest.PushOp(rapid.SliceOfN(rapid.Custom(func(t *rapid.T) queentype.Message {
			return enginetest.Msg(rapid.SampledFrom([]string{wide, wide, off, in}).Draw(t, "queue"), rapid.SampledFrom([]string{"", "p"}).Draw(t, "partition"),
				rapid.SampledFrom([]string{"", "a", "b", "c", "d", "e", "f", "g"}).Draw(t, "id"), "1")
		}), 1, 3).Draw(t, "messages")...))
	}
	tx.KV = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) queentype.KVOp { return enginetest.DrawOp(t, ns, m.kv) }), 0, 2).Draw(t, "kv")
	for range rapid.IntRange(0, 2).Draw(t, "timers") {
		tx.Timers = append(tx.Timers, queentype.TimerOp{
			Cancel: rapid.Bool().Draw(t, "cancel"), Queue: wide, Key: rapid.SampledFrom([]string{"x", "y"}).Draw(t, "timer"),
			Payload: []byte("1"), Delay: time.Hour,
		})
	}
	if len(tx.Operations)+len(tx.KV)+len(tx.Timers) == 0 {
		tx.Operations = append(tx.Operations, enginetest.PushOp(enginetest.Msg(wide, "", "", "1")))
	}
	return tx
}

// checkTransacted compares all observable state with the model.
func checkTransacted(t *rapid.T, e *enginetest.Broker, m *txModel, queues [3]string, partition int64, ns string) {
	t.Helper()
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for _, q := range queues {
		for _, p := range []string{queentype.DefaultPartition, "p"} {
			want, there := m.logs[[2]string{q, p}]
			end := int64(-1)
			parts, _, err := e.Partitions(ctx, q, 0, 0) // asks the database
			if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
				t.Fatal(err)
			}
			for _, part := range parts {
				if part.Name == p {
					end = part.LogEnd
				}
			}
			if !there {
				// The partition was not created either.
				if end >= 0 {
					t.Fatalf("%s/%s exists and ends at %d; want no such partition", q, p, end)
				}
				continue
			}
			if end != int64(len(want)) {
				t.Fatalf("%s/%s ends at %d, want %d", q, p, end, len(want))
			}
			var ids []string
			for int64(len(ids)) < end { // another broker's write may be seen a little later
				f, err := e.Fetch(ctx, queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: q, Partition: p, Offset: int64(len(ids)), MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
				if err != nil || f[0].Err != nil {
					t.Fatal(err, f)
				}
				for _, s := range f[0].Messages {
					id := string(s.TransactionID)
					if id == s.ID.String() {
						id = ""
					}
					if s.Offset != int64(len(ids)) {
						t.Fatalf("%s/%s: offset %d at %d", q, p, s.Offset, len(ids))
					}
					ids = append(ids, id)
				}
			}
			if !slices.Equal(ids, want) {
				t.Fatalf("%s/%s: %q, want %q", q, p, ids, want)
			}
		}
	}
	enginetest.CheckKeys(t, e, ns, m.kv)
	page, _, err := e.ListTimers(ctx, queues[1], "", 0, false, nil)
	var timers []string
	for _, p := range page {
		timers = append(timers, p.Key)
	}
	if want := slices.Sorted(maps.Keys(m.timers)); err != nil || !slices.Equal(timers, want) {
		t.Fatalf("timers %v (%v), want %v", timers, err, want)
	}
	cursors, err := e.DB.Cursors(ctx, "g", []int64{partition})
	if err != nil || len(cursors) == 1 && cursors[0].Offset != int64(m.next) || len(cursors) == 0 && m.next > 0 {
		t.Fatalf("cursor %+v (%v), want %d", cursors, err, m.next)
	}
}

// The retry of a committed pipeline step reports its duplicate push, in preference to its
// ended lease or its marker key.
func TestTransactionIsRetriedSafely(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "in", "a")
	p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "in", Batch: 5})
	step := queentype.Transaction{
		Operations: []queentype.Operation{
			{Ack: &queentype.Ack{TransactionID: []byte("a"), PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: queentype.AckCompleted}},
			enginetest.PushOp(enginetest.Msg("out", "", "invoice-a", "1")),
		},
		KV: []queentype.KVOp{{Op: queentype.KVPutIfAbsent, NS: "n", Key: "a", Value: []byte("1"), TTLSeconds: 3600, Required: true}},
	}
	first := enginetest.Transact(t, e, step)
	if first.Reason != httptxn.RollbackNone || first.Pushed[0].Status != queentype.Queued || first.Pushed[0].Offset != 0 {
		t.Fatalf("first: %+v", first)
	}
	again := enginetest.Transact(t, e, step)
	if d := again.Pushed[0]; again.Reason != queentype.RollbackDuplicate || again.Failed != 1 || d.Offset != 0 || d.MessageID != first.Pushed[0].MessageID {
		t.Errorf("retried: %+v, want a duplicate of %+v", again, first.Pushed[0])
	}
	step.Operations[1].Push[0].ID = nil
	if got := enginetest.Transact(t, e, step); got.Reason != queentype.RollbackAckRejected || got.Failed != 0 || !errors.Is(got.Err, queentype.ErrUnresolvable) && !errors.Is(got.Err, queentype.ErrLeaseLost) {
		t.Errorf("retried without an id: %+v, want the ack rejected", got)
	}
	step.Operations = nil
	if got := enginetest.Transact(t, e, step); got.Reason != queentype.RollbackKVPrecondition || got.Failed != 0 || got.Lost.Reason != "exists" || string(got.Lost.Value) != "1" {
		t.Errorf("only its marker: %+v, want it lost", got)
	}
	// The marker expires: the step runs again.
	storetest.NewClock(t, e.DB).Advance(time.Hour)
	if got := enginetest.Transact(t, e, step); got.Reason != httptxn.RollbackNone {
		t.Errorf("after the marker expired: %+v", got)
	}
}

// Two brokers run the same pipeline step concurrently.
func TestTransactionOfManyBrokersTakesEffectOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	brokers := []*enginetest.Broker{enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))}
	for _, gate := range []string{"marker", "id"} {
		var mu sync.Mutex
		reasons := map[queentype.Rollback]int{}
		var wg sync.WaitGroup
		for i := range 12 {
			tx := queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("a-"+gate, "", "", "1"), enginetest.Msg("b-"+gate, "", "", "1"))}}
			if gate == "id" {
				tx.Operations[0].Push[1].ID = []byte("once")
			} else {
				tx.KV = []queentype.KVOp{{Op: queentype.KVPutIfAbsent, NS: "n", Key: "once", Value: []byte("1"), Forever: true, Required: true}}
			}
			if i%2 == 0 { // in either order
				slices.Reverse(tx.Operations[0].Push)
			}
			wg.Go(func() {
				got, err := brokers[i/2%2].Transact(t.Context(), tx)
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				reasons[got.Reason]++
			})
		}
		wg.Wait()
		want := map[string]queentype.Rollback{"marker": queentype.RollbackKVPrecondition, "id": queentype.RollbackDuplicate}[gate]
		if reasons[httptxn.RollbackNone] != 1 || reasons[want] != 11 {
			t.Errorf("%s: %v, want one to take effect and the others %s", gate, reasons, want)
		}
		if a, b := len(enginetest.FetchAll(t, brokers[0], "a-"+gate, "")), len(enginetest.FetchAll(t, brokers[1], "b-"+gate, "")); a != 1 || b != 1 {
			t.Errorf("%s: %d and %d messages, want one of each", gate, a, b)
		}
	}
}

// Concurrent transactions and pushes to the same partitions leave no gap in the dedup
// cache.
func TestTransactionsAndPushesLeaveNoGap(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "q", "first")
	enginetest.PushOne(t, e, "r", "first")
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := range 15 {
				id := fmt.Sprint(w, "-", i)
				if w%2 == 0 {
					for _, p := range e.Push(t.Context(), []queentype.Message{enginetest.Msg("q", "", id, "1"), enginetest.Msg("r", "", id, "1")}) {
						if p.Status != queentype.Queued {
							t.Errorf("push %s: %+v", id, p)
						}
					}
				} else if got, err := e.Transact(t.Context(), queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("r", "", id, "1"), enginetest.Msg("q", "", id, "1"))}}); err != nil || got.Reason != httptxn.RollbackNone {
					t.Errorf("transaction %s: %+v, %v", id, got, err)
				}
			}
		})
	}
	wg.Wait()
	s := e.DedupCache.Stats()
	if s.Contradictions != 0 || s.Gaps != 0 {
		t.Errorf("the dedup cache saw %d contradictions and %d gaps", s.Contradictions, s.Gaps)
	}
	for _, q := range []string{"q", "r"} {
		if n := len(enginetest.FetchAll(t, e, q, "")); n != 121 {
			t.Errorf("%s has %d messages, want 121", q, n)
		}
	}
}

func TestTransactionRollbackReasons(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "topic", 2)
	for name, c := range map[string]struct {
		tx     queentype.Transaction
		reason queentype.Rollback
		failed int
	}{
		"nothing":           {queentype.Transaction{}, queentype.RollbackBadRequest, -1},
		"no such partition": {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("topic", "", "", "1"), enginetest.Msg("topic", "2", "", "1"))}}, queentype.RollbackBadRequest, 1},
		"bad name":          {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q\x01", "", "", "1"))}}, queentype.RollbackBadRequest, 0},
		"empty id":          {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(queentype.Message{Queue: "q", ID: []byte{}})}}, queentype.RollbackBadRequest, 0},
		"too large":         {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "", "1"), enginetest.Msg("q", "", "", strings.Repeat("x", 1<<20)))}}, queentype.RollbackTooLarge, 1},
		"too much":          {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(slices.Repeat([]queentype.Message{enginetest.Msg("q", "", "", strings.Repeat("x", 1<<20-1000))}, 17)...)}}, queentype.RollbackTooLarge, -1},
		"ack of no group":   {queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "", "1")), {Ack: &queentype.Ack{TransactionID: []byte("a"), PartitionID: 99, LeaseID: uuid.Max, Status: queentype.AckCompleted}}}}, queentype.RollbackAckRejected, 1},
		"ack status":        {queentype.Transaction{Operations: []queentype.Operation{{Ack: &queentype.Ack{TransactionID: []byte("a"), PartitionID: 99, Status: "x"}}}}, queentype.RollbackBadRequest, 0},
		"prefix":            {queentype.Transaction{KV: []queentype.KVOp{{Op: queentype.KVCheck, NS: "n", Key: "k", Expect: new(int64)}, {Op: queentype.KVGetPrefix, NS: "n", Prefix: "p"}}}, queentype.RollbackBadRequest, 0},
		"timer horizon":     {queentype.Transaction{Timers: []queentype.TimerOp{{Queue: "q", Key: "k", Delay: queentype.TimerHorizon + time.Millisecond}}}, queentype.RollbackBadRequest, 1},
		"large timer":       {queentype.Transaction{Timers: []queentype.TimerOp{{Queue: "q", Key: "k", Payload: make([]byte, queentype.TimerPayloadBytesMax+1)}}}, queentype.RollbackTooLarge, 1},
	} {
		c.tx.KV = append(c.tx.KV, queentype.KVOp{Op: queentype.KVIncr, NS: "n", Key: "sum", Delta: "1", Forever: true})
		if name == "nothing" {
			c.tx.KV = nil
		}
		got := enginetest.Transact(t, e, c.tx)
		if got.Reason != c.reason || got.Failed != c.failed || got.Err == nil {
			t.Errorf("%s: %+v, want %s at %d", name, got, c.reason, c.failed)
		}
	}
	if got := e.MustKV(t, queentype.KVOp{Op: queentype.KVGet, NS: "n", Key: "sum"}); got.Applied {
		t.Errorf("the counter is %s, want it untouched", got.Value)
	}
	if _, err := e.Catalog.Queue(t.Context(), queentype.QueueRef{Name: "q"}); !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Errorf("queue q: %v, want none", err)
	}
}

// The SQL call commits but its response is lost. The engine's retry returns the original
// result.
func TestLostResponsesTakeEffectOnce(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	enginetest.PushOne(t, e, "in", "a")
	p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "in", Batch: 5})

	l.Lose("lost-incr")
	if got := e.MustKV(t, queentype.KVOp{Op: queentype.KVIncr, NS: "n", Key: "lost-incr", Delta: "1", Forever: true}); string(got.Value) != "1" || l.Count() != 1 {
		t.Errorf("incr: %+v, %d responses lost; want 1 and 1", got, l.Count())
	}
	if got := e.MustKV(t, queentype.KVOp{Op: queentype.KVGet, NS: "n", Key: "lost-incr"}); string(got.Value) != "1" {
		t.Errorf("the counter is %s, want 1", got.Value)
	}

	l.Lose("lost-transaction")
	got := enginetest.Transact(t, e, queentype.Transaction{
		Operations: []queentype.Operation{
			enginetest.PushOp(enginetest.Msg("in", "", "", "lost-transaction"), enginetest.Msg("new", "", "b", "2")),
			{Ack: &queentype.Ack{TransactionID: []byte("a"), PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: queentype.AckCompleted}},
		},
		KV:     []queentype.KVOp{{Op: queentype.KVIncr, NS: "n", Key: "sum", Delta: "1", Forever: true}},
		Timers: []queentype.TimerOp{{Queue: "later", Key: "k", Payload: []byte("1"), Delay: time.Hour}},
	})
	if got.Reason != httptxn.RollbackNone || string(got.KV[0].Value) != "1" || got.Timers[0].Status != queentype.TimerScheduled || l.Count() != 2 {
		t.Fatalf("transaction: %+v, %d responses lost", got, l.Count())
	}
	in, made := enginetest.FetchAll(t, e, "in", ""), enginetest.FetchAll(t, e, "new", "")
	if len(in) != 2 || in[1].ID != got.Pushed[0].MessageID || in[1].Offset != got.Pushed[0].Offset || len(made) != 1 || made[0].ID != got.Pushed[1].MessageID {
		t.Errorf("stored %+v and %+v, want the reported results: %+v", in, made, got.Pushed)
	}
	if c, err := db.Cursors(t.Context(), queentype.DefaultGroup, []int64{p.PartitionID}); err != nil || len(c) != 1 || c[0].Offset != 1 {
		t.Errorf("cursor %+v, %v; want 1", c, err)
	}

	// A retried rollback is still a rollback.
	l.Lose("lost-rollback")
	again := enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("in", "", "", "lost-rollback"), enginetest.Msg("new", "", "b", "2"))}})
	if again.Reason != queentype.RollbackDuplicate || l.Count() != 3 || len(enginetest.FetchAll(t, e, "in", "")) != 2 {
		t.Errorf("rollback: %+v, %d responses lost", again, l.Count())
	}

	l.Lose("lost-timer")
	timers, err := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "later", Key: "lost-timer", Payload: []byte("1"), Delay: time.Hour}})
	if err != nil || timers[0].Status != queentype.TimerScheduled || l.Count() != 4 {
		t.Errorf("timer: %+v, %v, %d responses lost; want it scheduled, not rescheduled", timers, err, l.Count())
	}
}
