//go:build long

package write_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/kv"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// TestKeysAndValuesAgreeWithAMap runs random calls, on real PostgreSQL, against
// a map: conditions, versions, counters, expiry, several operations on one key in a
// call, and calls that roll back because something required did not apply.
func TestKeysAndValuesAgreeWithAMap(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	clock := storetest.NewClock(t, db)
	space := 0
	rapid.Check(t, func(t *rapid.T) {
		space++
		ns := fmt.Sprint("ns", space)
		m := &enginetest.KVModel{Keys: map[string]enginetest.KVModelRow{}}
		newest := int64(0)
		for range rapid.IntRange(1, 12).Draw(t, "calls") {
			if rapid.IntRange(0, 3).Draw(t, "pass time") == 0 {
				// Times are multiples of an hour, so that seconds of a slow run change nothing.
				m.Now += 3600
				clock.Advance(time.Hour)
			}
			ops := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) queentype.KVOp { return enginetest.DrawOp(t, ns, m) }), 1, 6).Draw(t, "ops")
			before := &enginetest.KVModel{Keys: map[string]enginetest.KVModelRow{}, Now: m.Now}
			for k, v := range m.Keys {
				before.Keys[k] = v
			}
			got, err := e.KV(t.Context(), ops)
			if err != nil {
				t.Fatal(err)
			}
			lost := -1
			for i, o := range ops {
				applied, reason := m.Apply(o)
				r := got.Results[i]
				if o.Required && !applied && lost < 0 {
					lost = i
				}
				if got.Lost >= 0 && applied && !kv.Reads(&o) {
					if r.Applied || r.Reason != "rolled_back" {
						t.Fatalf("%d: %+v, want rolled back", i, r)
					}
					if row, live := m.Live(o.Key); live && o.Op != queentype.KVCheck {
						row.Version = -1 // never given out
						m.Keys[o.Key] = row
					}
					continue
				}
				if r.Applied != applied || r.Reason != reason {
					t.Fatalf("%d: %+v: applied %v %q, want %v %q", i, o, r.Applied, r.Reason, applied, reason)
				}
				row, live := m.Live(o.Key)
				if applied && live && (o.Op == queentype.KVPut || o.Op == queentype.KVPutIfAbsent || o.Op == queentype.KVIncr) {
					row.Version = r.Version
					m.Keys[o.Key] = row
				}
				switch {
				case got.Lost >= 0:
				case !live:
					if r.Version != 0 || r.Value != nil {
						t.Fatalf("%d: %+v, want the key absent", i, r)
					}
				case r.Version != row.Version || string(r.Value) != row.Value || r.ExpiresAt.IsZero() != (row.Expires == 0):
					t.Fatalf("%d: %+v, want %+v", i, r, row)
				}
			}
			if got.Lost != lost {
				t.Fatalf("lost %d, want %d", got.Lost, lost)
			}
			if lost >= 0 {
				m = before
			} else {
				most := newest
				for i, o := range ops {
					if r := got.Results[i]; r.Applied && (o.Op == queentype.KVPut || o.Op == queentype.KVPutIfAbsent || o.Op == queentype.KVIncr) {
						if r.Version <= newest {
							t.Fatalf("%d: version %d is not above the newest (%d)", i, r.Version, newest)
						}
						most = max(most, r.Version)
					}
				}
				newest = most
			}
			enginetest.CheckKeys(t, e, ns, m)
		}
	})
}

// Among concurrent callers on two brokers, exactly one putIfAbsent wins, in any key order,
// and counters lose no increment.
func TestOneOfManyWinsAKey(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	brokers := []*enginetest.Broker{enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))}
	const callers = 16
	var mu sync.Mutex
	won := map[string]int{}
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			ops := []queentype.KVOp{
				{Op: queentype.KVPutIfAbsent, NS: "n", Key: "a", Value: []byte("1"), Forever: true},
				{Op: queentype.KVPutIfAbsent, NS: "n", Key: "b", Value: []byte("1"), Forever: true},
				{Op: queentype.KVIncr, NS: "n", Key: "sum", Delta: strconv.Itoa(i), TTLSeconds: 60},
			}
			if i%2 == 1 {
				ops[0], ops[1] = ops[1], ops[0]
			}
			got, err := brokers[i/2%2].KV(t.Context(), ops)
			if err != nil {
				t.Error(err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for k, r := range got.Results[:2] {
				if r.Applied {
					won[ops[k].Key]++
				}
			}
		})
	}
	wg.Wait()
	if won["a"] != 1 || won["b"] != 1 {
		t.Errorf("winners: %v, want one of each", won)
	}
	got, err := brokers[0].KV(t.Context(), []queentype.KVOp{{Op: queentype.KVGet, NS: "n", Key: "sum"}})
	if err != nil || string(got.Results[0].Value) != strconv.Itoa(callers*(callers-1)/2) {
		t.Errorf("sum: %s, %v", got.Results[0].Value, err)
	}
}

// The purge runs in limited steps that resume from each other, and keeps live keys.
func TestPurgeDeletesExpiredKeys(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	var ops []queentype.KVOp
	for i := range 20 {
		ops = append(ops, queentype.KVOp{Op: queentype.KVPut, NS: "n", Key: fmt.Sprint(i), Value: []byte("1"), TTLSeconds: int64(1000 + 1000*(i%2) + i)})
	}
	ops = append(ops, queentype.KVOp{Op: queentype.KVPut, NS: "n", Key: "forever", Value: []byte("1"), Forever: true})
	if _, err := e.KV(t.Context(), ops); err != nil {
		t.Fatal(err)
	}
	storetest.NewClock(t, db).Advance(1500 * time.Second)
	after, total := time.Time{}, 0
	for _, want := range []int{6, 4, 0} {
		n, upto, err := db.PurgeKV(t.Context(), after, 6)
		if err != nil || n != want || upto.Before(after) {
			t.Fatalf("purged %d up to %v after %v, %v; want %d", n, upto, after, err, want)
		}
		after, total = upto, total+n
	}
	var left int
	if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM kv`).Scan(&left); err != nil || left != 11 || total != 10 {
		t.Errorf("%d keys left, %d purged, %v; want 11 and 10", left, total, err)
	}
}
