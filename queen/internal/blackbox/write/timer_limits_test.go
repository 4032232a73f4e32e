//go:build release

package write_test

import (
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// timer_put stores a timer without checks, as 0.3.0 accepted it.
func TestStoredTimersThatAreNowRefusedStayAndStopNoOthers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.StoredLog{T: t, Pool: storetest.Pool(t, db)}
	e.Exec(`SELECT timer_put('wide', n::text, NULL, 'id', '1', NULL, array_fill(''::bytea, '{680000}'), n, n, now()) FROM generate_series(1, 32) n;
		SELECT timer_put('__consumer_offsets', 'k', NULL, 'id', '1', NULL, NULL, 99, 99, now());
		SELECT schedule('wide', 'narrow', '1', now()), schedule('other', 'k', '1', now())`)
	e.Broker = enginetest.Open(t, db).StartTasks("timers")
	enginetest.UntilStored(t, e.Broker, "other", queentype.DefaultPartition, 1)
	poll.Until(t, "every timer was attempted", func() bool { return e.Count("timers WHERE attempts = 0") == 0 })
	e.Want(e.Count("timer_info WHERE last_error LIKE '%more than 10000 headers%'"), 32)
	e.Want(e.Count("timer_info WHERE last_error LIKE '%internal topic%'"), 1)
	e.Want(e.Count("queue_info WHERE queue = '__consumer_offsets'"), 0)
	enginetest.UntilStored(t, e.Broker, "wide", queentype.DefaultPartition, 1)
	e.Want(e.Count("cancel_timer('__consumer_offsets', 'k') cancelled WHERE cancelled"), 1)
}

func TestLargeTimersFireInSeveralBatches(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	e.Exec(`SELECT schedule_bytes('q' || n % 2, n, repeat('p', 1000000)::bytea, now()) FROM generate_series(1, 16) n`)
	poll.Until(t, "all timers have fired", func() bool { return e.Count("timers") == 0 })
	e.Want(e.Count("partition_info WHERE end_offset = 8"), 2)
}

func TestTimersWithOneDueTimeAreReadAFewTimesEach(t *testing.T) {
	t.Parallel()
	const timers = 20_000
	// On the shared server, another test's open transaction would keep the entries of fired timers in the index.
	db := storetest.OpenConfig(t, storetest.NewServer(t, "autovacuum = off").Config(t, func(c *store.Config) { c.Application = "timers" }))
	e := enginetest.StoredLog{T: t, Pool: storetest.Pool(t, db)}
	e.Exec(`INSERT INTO timers SELECT 'q' || n * 2 / $1, n, NULL, n::text::bytea, '1', n, n, now(), now() FROM generate_series(0, $1 - 1) n`, timers)
	e.Broker = enginetest.Open(t, db).StartTasks("timers")
	for fired := 0; fired < timers; { // the wait ends only if no timer fires for long
		before := fired
		poll.Until(t, "more timers fire", func() bool {
			e.Must(e.Pool.QueryRow(t.Context(), `SELECT COALESCE(sum(end_offset), 0) FROM partition_info, pg_sleep(0.1)`).Scan(&fired))
			return fired > before
		})
	}
	e.Must(e.Close(t.Context()))
	db.Close() // a session reports its statistics when it ends
	poll.Until(t, "the statistics are reported", func() bool {
		return e.Count("pg_stat_activity WHERE application_name = 'queen/"+db.Config().Application+"'") == 0 &&
			e.Count("pg_stat_user_tables WHERE relname = 'timers' AND n_tup_del >= 20000") == 1
	})
	var rows, pages int
	e.Must(e.Pool.QueryRow(t.Context(), `SELECT seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes i WHERE i.relid = t.relid),
		heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read FROM pg_stat_user_tables t JOIN pg_statio_user_tables USING (relid)
		WHERE t.relname = 'timers'`).Scan(&rows, &pages))
	t.Logf("per timer: %d rows, %d pages", rows/timers, pages/timers)
	if rows > 40*timers || pages > 60*timers {
		t.Error("want at most 40 rows and 60 pages")
	}
}
