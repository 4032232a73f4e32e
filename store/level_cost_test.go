//go:build long

package store_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
	"queenmq/store/storetest"
)

// holdSnapshot keeps all dead rows until the test ends.
func (c consumer) holdSnapshot() {
	tx, err := c.pool.BeginTx(c.t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err == nil {
		c.t.Cleanup(func() { _ = tx.Conn().Close(c.t.Context()); _ = tx.Rollback(c.t.Context()) })
		_, err = tx.Exec(c.t.Context(), `SELECT FROM queues`)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// pagesOf returns the median number of pages that a statement touches.
func (c consumer) pagesOf(sql string, args ...any) int {
	c.t.Helper()
	counts := make([]int, 7)
	for i := range counts {
		var plans []struct {
			Plan struct {
				Hit  int `json:"Shared Hit Blocks"`
				Read int `json:"Shared Read Blocks"`
			}
		}
		if err := c.db.QueryWriter(c.t.Context(), `EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) `+sql, args, &plans); err != nil {
			c.t.Fatal(err)
		}
		counts[i] = plans[0].Plan.Hit + plans[0].Plan.Read
	}
	return medianPages(counts)
}

// wantLevel fails if the cost of a read grows with the work that was done beside an open snapshot.
func (c consumer) wantLevel(work func(round int), costs map[string]func() int) {
	c.t.Helper()
	c.holdSnapshot()
	work(0) // until the indexes have a second level
	before := map[string]int{}
	for name, cost := range costs {
		before[name] = cost()
	}
	for round := 1; round <= 3; round++ {
		work(round)
	}
	for name, cost := range costs {
		after := cost()
		c.t.Logf("%s: %d pages before, %d after", name, before[name], after)
		if after > before[name]*12/10+4 {
			c.t.Errorf("%s touches %d pages, and touched %d at first", name, after, before[name])
		}
	}
}

func TestScanCostsTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	for _, unfinished := range []int{0, 2} {
		t.Run(fmt.Sprint(unfinished, " unfinished"), func(t *testing.T) { checkScanCost(t, unfinished) })
	}
}

func checkScanCost(t *testing.T, unfinished int) {
	const perRound = 1500
	// Each running transaction of the server costs a probe of the feed, so no other test may share it.
	db := storetest.OpenConfig(t, storetest.NewServer(t, "autovacuum = off").Config(t, func(*store.Config) {}))
	c := consumer{t, db, storetest.Pool(t, db)}
	c.exec(`SELECT partitions_ensure('q', ARRAY(SELECT generate_series(0, $1::integer)::text))`, 4*perRound)
	p := query[[]int64](t, c.pool, `SELECT array_agg(id ORDER BY id) FROM log_partitions`)
	queue := query[int64](t, c.pool, `SELECT id FROM queues`)
	c.subscribe("g", store.Subscription{})
	advance := func() {
		for range 3 {
			due, err := storetest.CheckpointsDue(t.Context(), db)
			if err != nil {
				t.Fatal(err)
			}
			if len(due) > 0 { // as in the periodic task
				c.exec(`SELECT checkpoint_advance($1, 'g', true, 10000, '-infinity', 0)`, queue)
			}
		}
	}
	advance()
	c.exec(writeEntrySQL, []int64{p[4*perRound], p[0]}[:unfinished])
	scan := func() int {
		return c.pagesOf(store.StatementText("unfinished_scan"), store.Bind("unfinished_scan", store.Args{
			{"queues", []int64{queue}},
			{"groups", []string{"g"}},
			{"names", []string{""}},
			{"positions", []string{""}},
			{"due_ats", []string{"epoch"}},
			{"due_partitions", []int64{0}},
			{"scan_froms", []int32{0}},
			{"limit", 1000},
			{"horizon", "1s"},
		})...)
	}
	c.wantLevel(func(round int) {
		written := p[1+round*perRound : (round+1)*perRound]
		c.exec(writeEntrySQL, written)
		advance()
		c.exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of) SELECT unnest($1::bigint[]), 'g', 1, false, now(), now()`, written)
		advance()
	}, map[string]func() int{
		"a scan": scan,
		"a step": func() int {
			return c.pagesOf(`SELECT checkpoint_advance($1, 'g', true, 1000, '-infinity', 0)`, queue)
		},
		"the lag": func() int {
			return c.pagesOf(store.StatementText("unfinished_numbers"), store.Bind("unfinished_numbers", store.Args{{"queue", queue}, {"limit", 100}})...)
		},
	})
	if pages := scan(); pages > perRound/10 {
		t.Errorf("a scan touches %d pages, so it reads the rows of the last round's finished partitions", pages)
	}
	if n := query[int](t, c.pool, `SELECT count(*) FROM unfinished_partitions`); n != unfinished {
		t.Errorf("%d partitions are recorded, want the %d unfinished ones", n, unfinished)
	}
}

func TestLimitedJobsCostTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	const perRound = 300
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 2)
	queue := query[int64](t, c.pool, `SELECT id FROM queues`)
	c.exec(`UPDATE queues SET max_leased = 5; INSERT INTO subscriptions SELECT id, 'g', '-infinity', 'share' FROM queues`)
	c.wantLevel(func(round int) {
		// Each job is acquired and accepted, in the two partitions in turn.
		var calls int
		if err := c.db.QueryWriter(t.Context(), `
			SELECT count(share_apply(gen_random_uuid(), id, 'g', 'share', NULL, (SELECT epoch FROM cluster),
			                           CASE WHEN ack THEN format('[{"member": "m", "ranges": [{"first": %s, "last": %1$s, "outcome": "completed"}]}]', o)::jsonb END, '{}',
			                           CASE WHEN NOT ack THEN $1::jsonb END, ARRAY[o], ARRAY[o], '{-1}', ARRAY[o], '{1}'))
			  FROM (SELECT * FROM generate_series($2::bigint, $3) o, unnest($4::bigint[]) id, unnest('{f, t}'::boolean[]) ack ORDER BY 1, 2, 3) j`,
			[]any{[]store.ShareWant{{Member: "m", Records: 1, First: true, LockMs: 3_600_000, LocksMax: 1}}, round * perRound, (round+1)*perRound - 1, p}, &calls); err != nil {
			t.Fatal(err)
		}
	}, map[string]func() int{
		"the limit":     func() int { return c.pagesOf(`SELECT leases_left($1, 'g', 5, $2)`, queue, p) },
		"a job's state": func() int { return c.pagesOf(`SELECT job_state($1, 'g', 0)`, p[0]) },
		"a list of jobs": func() int {
			return c.pagesOf(store.StatementText("jobs_started"), store.Bind("jobs_started", store.Args{
				{"queue", queue},
				{"group", "g"},
				{"state", "running"},
				{"partition", 0},
				{"offset", 0},
				{"limit", 10},
				{"count_max", 10},
				{"only", nil},
				{"error", nil},
				{"failed_from", nil},
				{"failed_before", nil},
			})...)
		},
	})
	if next := query[int](t, c.pool, `SELECT min(start_offset) FROM share_progress`); next != 4*perRound {
		t.Errorf("the group has finished %d jobs of a partition, want %d", next, 4*perRound)
	}
}

// The second call is that of release 0.4.0, which stored its list of partitions in lease_limits.
func TestLeaseLimitReadsTheListOfAnOlderRelease(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 3)
	c.subscribe("g", store.Subscription{})
	installReleasedFunctions(t, c.pool)
	for i, function := range []string{"leases_left", "leases_left_1", "leases_left"} {
		if left := query[int](t, c.pool, `SELECT `+function+`((SELECT id FROM queues), 'g', 5, $1)`, p[i:i+1]); left != 5-i {
			t.Fatalf("call %d leaves %d leases, want %d", i, left, 5-i)
		}
		c.exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, lease_end, lease_until)
		        VALUES ($1, 'g', 0, false, now(), 0, now() + interval '1 hour')`, p[i])
	}
}
