package store_test

import (
	"flag"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store/storetest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// goldenVersion is the PostgreSQL major version of the golden plans. Other versions are only
// checked for full scans.
const goldenVersion = 15

// planCase runs the statements of one golden file. The cases run in order, and each sees the rows of the earlier ones.
type planCase struct {
	name string
	run  func() error
}

// planFixture is the database of the cases.
type planFixture struct {
	*watch
	pool  *pgxpool.Pool
	queue int64
	p     []int64 // the partitions of the queue
	next  int64   // the end offset of the first partition
	full  bool
}

func testPlans(t *testing.T, full bool) {
	// In a reused database, the sizes of the indexes would decide between plans of nearly the same cost.
	db := storetest.OpenConfig(t, storetest.NewServer(t, "autovacuum = off").Config(t, nil))
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 500)
	first, queue := p[0], query[int64](t, pool, `SELECT id FROM queues`)
	exec(t, pool, `UPDATE queues SET dedup_window_seconds = 3600`)
	exec(t, pool, `UPDATE group_slots SET epoch = 1`)
	exec(t, pool, `INSERT INTO subscriptions VALUES ($1, 'new', now() - interval '1 hour')`, queue)
	if full {
		exec(t, pool, `
			WITH s AS (SELECT id, n FROM log_partitions, generate_series(0, 99) n
			           UNION ALL SELECT $1::bigint, n FROM generate_series(100, 60000) n),
			     a AS (INSERT INTO log_txns SELECT id, n, n, now(), n, n, n << 20, '{}' FROM s),
			     b AS (INSERT INTO producers SELECT id, n, 99, 0, '{0}', '{0}', '{0}', now() FROM s WHERE n < 100),
			     c AS (INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
			           SELECT id, 'g' || n, 0, true, now() FROM s WHERE n < 100)
			INSERT INTO log_segments SELECT id, n, n, now(), n, 1, 1, 10, 'header', 'data' FROM s`, first)
	}
	if full {
		exec(t, pool, `
			WITH s AS (SELECT n FROM generate_series(0, 60000) n),
			     a AS (INSERT INTO kv SELECT 'n' || n % 9, 'k' || n, '1', n + 1, now() + interval '1 hour' * (n % 3), now() FROM s)
			INSERT INTO timers SELECT 'q' || n % 9, 'k' || n, NULL, 't', 'p', n, n, now() + interval '1 second' * n, now() + interval '1 second' * n FROM s`)
	}
	if full {
		exec(t, pool, `INSERT INTO outbox_pending (xact, size, queue) SELECT n, 1, 'q' FROM generate_series(1, 10000) n`)
	}
	exec(t, pool, `VACUUM ANALYZE`)
	next := query[int64](t, pool, `SELECT COALESCE(max(end_offset) + 1, 0) FROM log_txns WHERE partition_id = $1`, first)

	w := newWatch(t, db)
	f := &planFixture{w, pool, queue, p, next, full}
	for _, c := range slices.Concat(f.logCases(), f.txnCases(), f.groupCases(), f.timerCases(), f.cleanupCases()) {
		w.plans.Reset()
		if err := c.run(); err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		got := w.plans.String()
		if strings.Count(got, "\n") < 3 {
			t.Errorf("%s: no plan was seen: %q", c.name, got)
		}
		lines := strings.Split(got, "\n")
		for i, line := range lines {
			whole := scansIndex.MatchString(line) && !strings.Contains(line, " queues_deleted ") && !strings.Contains(lines[i+1], "Index Cond: ")
			if whole || scansTable.MatchString(line) {
				t.Errorf("%s reads a whole table: %s", c.name, strings.TrimSpace(line))
			}
		}
		if full && w.version == goldenVersion {
			compareGolden(t, filepath.Join("testdata", "plans", c.name+".txt"), got)
		}
	}
}

// scansTable and scansIndex match plan nodes that may read a whole table. An index lookup by key
// has a condition on the next line. Two full scans are allowed: the table cluster has one row, and
// the index queues_deleted holds only queues that wait to be swept.
var (
	scansTable = regexp.MustCompile(`Bitmap|Seq Scan on (log_|dedup_|aborted_|outbox_|producers|cursors|queues|subscriptions|group_slots|group_record|group_checkpoints|unfinished_|leases|retries|dead_|job_|replayed_ids|leased_|share_|transaction|calls)`)
	scansIndex = regexp.MustCompile(`Index (Only )?Scan `)
)
