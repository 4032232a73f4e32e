//go:build long

package store_test

import (
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store"
)

func TestRepeatedShareCallReturnsOnlyLiveLocks(t *testing.T) {
	t.Parallel()
	r := newShareRun(t)
	id, call := uuid.New(), store.ShareCall{
		ShareKey: r.key, Kind: store.GroupShare, Epoch: r.state.StoredEpoch, Proposal: r.propose([]int64{0, 1, 2, 3}),
		Wants: []store.ShareWant{{Member: "m", Records: 4, First: true, LockMs: 3_600_000, LocksMax: 10}},
	}
	grants := func(id uuid.UUID, call store.ShareCall) [][]store.ShareGrant {
		result, err := r.db.ApplyShare(t.Context(), id, &call)
		r.same("error", err, nil)
		return result.Grants
	}
	r.same("first attempt", grants(id, call), "[[{0 3 1 false}]]")
	grants(uuid.New(), store.ShareCall{ShareKey: r.key, Kind: store.GroupShare, Acks: []store.ShareAck{{Member: "m", Ranges: [][3]int64{{0, 1, 2}}}}})
	r.same("another call", grants(uuid.New(), call), "[[{0 1 2 false}]]")
	r.same("after a release", grants(id, call), "[[{2 3 1 false}]]")
	r.expire(uuid.Nil)
	r.same("after expiry", grants(id, call), "[[]]")
}

func TestShareCallCostsTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	r := newShareRun(t)
	tx, err := r.pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	r.same("begin", err, nil)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), `SELECT FROM share_ranges`)
	r.same("snapshot", err, nil)
	// Each call accepts one offset and acquires the next.
	batch := func(from, to int) int {
		var plans []struct {
			Plan struct {
				Hit  int `json:"Shared Hit Blocks"`
				Read int `json:"Shared Read Blocks"`
			}
		}
		r.same("calls", r.db.QueryWriter(t.Context(), `EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON)
			SELECT share_apply(gen_random_uuid(), $1, 'g', 'share', NULL, $2, format('[{"member": "m", "ranges": [{"first": %s, "last": %1$s, "outcome": "completed"}]}]', o - 1)::jsonb,
			                     '{}', $3, ARRAY[o], ARRAY[o], '{-1}', ARRAY[o], '{1}'), share_state($1, 'g')
			  FROM generate_series($4::bigint, $5) o`,
			[]any{r.key.Partition, r.state.StoredEpoch, []store.ShareWant{{Member: "m", Records: 1, First: true, LockMs: 3_600_000, LocksMax: 1}}, from, to - 1},
			&plans), nil)
		return (plans[0].Plan.Hit + plans[0].Plan.Read) / (to - from)
	}
	pages := func(from, to int) int {
		var counts []int
		for ; from < to; from += 80 {
			counts = append(counts, batch(from, from+80))
		}
		return medianPages(counts)
	}
	pages(0, 400) // until the indexes have a second level
	before := pages(400, 800)
	pages(800, 1600)
	after := pages(1600, 2000)
	t.Logf("%d pages before, %d after", before, after)
	if after > before*12/10 {
		t.Errorf("a call touches %d pages, and touched %d at first", after, before)
	}
	r.same("start offset", query[int64](t, r.pool, `SELECT start_offset FROM share_progress`), 1999)
}

// Below feature level 4, older releases kept a delayed record in share_ranges.
func TestSweepMovesTheDelaysOfOlderReleases(t *testing.T) {
	t.Parallel()
	r, ctx := newShareRun(t), t.Context()
	_, err := r.db.ApplyShare(ctx, uuid.New(), &store.ShareCall{
		ShareKey: r.key, Kind: store.GroupShare, Epoch: r.state.StoredEpoch, Proposal: r.propose([]int64{0, 1}),
		Wants: []store.ShareWant{{Member: "m", Records: 2, First: true, LockMs: 3_600_000, LocksMax: 10}},
	})
	r.same("acquire", err, nil)
	wantDue := func(when string, want int) {
		t.Helper()
		scan, err := r.db.ScanShares(ctx, store.ShareKey{}, 10)
		r.same("states that need a sweep "+when, []any{len(scan.Due), err}, []any{want, nil})
	}
	wantDue("with live locks", 0)
	r.exec(`UPDATE share_ranges SET state = 'available'`)
	wantDue("with delays", 1)
	_, _, err = r.db.SweepShare(ctx, r.key)
	r.same("sweep", err, nil)
	wantDue("afterwards", 0)
	r.same("delayed records", query[int](t, r.pool, `SELECT count(*) FROM share_retries WHERE due_at > now() + interval '30 minutes'`), 2)
}
