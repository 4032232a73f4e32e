package store_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestSQLFunctionsTakeIDsWithoutACast(t *testing.T) {
	t.Parallel()
	pool := storetest.Pool(t, storetest.Isolated(t))
	exec(t, pool, `CREATE DOMAIN order_id AS bigint`)
	id := uuid.NewString()
	for arg, want := range map[string]string{
		`7`: "7", `7::smallint`: "7", `-9000000000`: "-9000000000", `7::order_id`: "7", `'` + id + `'::uuid`: id,
		`'007'`: "007", `'a'::text`: "a", `'a'::varchar`: "a", `'a'::char(1)`: "a", `'a'::name`: "a", `NULL`: "", `NULL::integer`: "",
	} {
		for _, payload := range []string{`(%s '1'`, `(%s '1'::text`, `(%s '1'::varchar`, `(%s '1'::json`, `(%s '1'::jsonb`, `_bytes(%s '1'`} {
			for _, named := range []string{"", "transaction_id => "} {
				exec(t, pool, `SELECT push`+fmt.Sprintf(payload, `'q',`)+`, `+named+arg+`, key => 'k')`)
				pushed := query[string](t, pool, `DELETE FROM outbox_pending WHERE key = 'k' RETURNING COALESCE(transaction_id, '')`)
				if pushed != want {
					t.Errorf("push with %s has the id %q, want %q", arg, pushed, want)
				}
				if want == "" {
					continue
				}
				exec(t, pool, `SELECT schedule`+fmt.Sprintf(payload, `'q', `+arg+`,`)+`, now()), schedule`+fmt.Sprintf(payload, `'q', 'k',`)+`, now(), `+named+arg+`)`)
				if !query[bool](t, pool, `SELECT txn = convert_to($1, 'UTF8') AND cancel_timer('q', `+arg+`) FROM timers WHERE timer_key = 'k'`, want) {
					t.Errorf("schedule with %s did not store %q", arg, want)
				}
			}
		}
	}
	// Parameters of unknown type are text.
	exec(t, pool, `SELECT push($1, $2, $3), push($1, $2), schedule($1, $4, $2, now(), $5), schedule($1, 5, $2, now(), NULL), cancel_timer($1, $6)`, "q", "1", "a", "b", "c", "d")
	exec(t, pool, `SELECT schedule('q', 5, '1', now(), gen_random_uuid())`)
}

func TestScheduleFromSQLNamesBadArguments(t *testing.T) {
	t.Parallel()
	pool := storetest.Pool(t, storetest.Isolated(t))
	for call, want := range map[string]string{
		`schedule('', 'k', '1', now())`:                                 "queue must",
		`schedule('q', NULL, '1', now())`:                               "timer_key must",
		`schedule('q', E'a\nb', '1', now())`:                            "timer_key must",
		`schedule('q', 1.5, '1', now())`:                                "timer_key must be text, an integer or a uuid",
		`schedule('q', 'k', '1', now(), now())`:                         "transaction_id must be text, an integer or a uuid",
		`schedule('q', 'k', NULL, now())`:                               "payload must",
		`schedule('q', 'k', '{', now())`:                                "type json",
		`schedule('q', 'k', '1', NULL)`:                                 "deliver_at must not",
		`schedule('q', 'k', '1', 'infinity')`:                           "100 years",
		`schedule('q', 'k', '1', now(), '')`:                            "transaction_id must",
		`schedule('q', 'k', '1', now(), partition_name => '')`:          "partition_name must",
		`schedule('q', 'k', '1', now(), headers => '[]')`:               "headers must",
		`schedule('q', 'k', '1', now(), key => repeat('k', 1024*1024))`: "1 MiB",
		`schedule_bytes('q', 'k', NULL, now())`:                         "needs a key",
		`cancel_timer(NULL, 'k')`:                                       "queue must",
		`cancel_timer('q', '')`:                                         "timer_key must",
	} {
		if _, err := pool.Exec(t.Context(), "SELECT "+call); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", call, err, want)
		}
	}
}

// A transaction that cancels a timer and schedules it again leaves a new row, which a statement
// that waited for the old row does not see.
func TestCancelThatWaitedFindsATimerThatWasScheduledAgain(t *testing.T) {
	t.Parallel()
	for name, cancel := range map[string]string{
		"application": `SELECT cancel_timer('q', 'k')`,
		"broker":      `SELECT timers_apply('[{"op":"cancel","queue":"q","key":"k"}]') -> 0 ->> 'status' = 'cancelled'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := storetest.Pool(t, storetest.Isolated(t))
			exec(t, pool, `ALTER FUNCTION timers_apply(jsonb) SET lock_timeout = 0`) // the commit must come during the wait
			exec(t, pool, `SELECT schedule('q', 'k', '1', now())`)
			tx, err := pool.Begin(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = tx.Rollback(t.Context()) }()
			if _, err := tx.Exec(t.Context(), `SELECT cancel_timer('q', 'k'), schedule('q', 'k', '2', now())`); err != nil {
				t.Fatal(err)
			}
			var cancelled bool
			done := make(chan error, 1)
			go func() { done <- pool.QueryRow(t.Context(), storetest.SQL(cancel)).Scan(&cancelled) }()
			awaitSession(t, pool, `$1 = ANY (pg_blocking_pids(pid))`, tx.Conn().PgConn().PID())
			if err := errors.Join(tx.Commit(t.Context()), <-done); err != nil {
				t.Fatal(err)
			}
			if left := query[int](t, pool, `SELECT count(*) FROM timers`); !cancelled || left != 0 {
				t.Errorf("cancelled is %v and %d timers are left, want true and 0", cancelled, left)
			}
		})
	}
}

func TestTimerPollIsBoundedByBytes(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	exec(t, storetest.Pool(t, db), `
		SELECT timer_put('q', k, NULL, 't', repeat('p', payload)::bytea, NULL, array_fill(''::bytea, ARRAY[2 * headers]), 1, 1, now())
		  FROM (VALUES ('a', 1, 101), ('b', 1, 100), ('c', 6000, 0), ('d', 1, 0)) t(k, payload, headers)`)
	for bytesMax, want := range map[int]string{1: "a:true:0 b:false:200", 10_000: "a:true:0 b:false:200 c:false:0", 20_000: "a:true:0 b:false:200 c:false:0 d:false:0"} {
		for _, queue := range []string{"", "q"} {
			due, err := db.FindDueTimers(t.Context(), store.TimerQuery{Queue: queue, RowsMax: 32, BytesMax: bytesMax, HeadersMax: 100, HeaderOverhead: 64})
			var got []string
			for _, d := range due {
				got = append(got, fmt.Sprintf("%s:%t:%d", d.Key, d.TooManyHeaders, len(d.Headers)))
			}
			if strings.Join(got, " ") != want || err != nil {
				t.Errorf("%d bytes of queue %q: %v, %v; want %s", bytesMax, queue, got, err, want)
			}
		}
	}
}

// A plain build would wait for a moment without open transactions, which may never come.
func TestMigrationLeavesTheIndexOfBusyTimersToAConcurrentBuild(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	migration, err := fs.ReadFile(store.MigrationFiles, "schema/0026_push_limits.sql")
	if err != nil {
		t.Fatal(err)
	}
	build, _, _ := strings.Cut(string(migration), "\n$$;")
	exec(t, pool, `DROP INDEX timers_queue_due`)
	openTransaction(t, pool, `SELECT schedule('q', 'k', '1', now())`)
	cfg, retries := db.Config(), make(retryLog, 1)
	cfg.Log = slog.New(slog.NewTextHandler(retries, nil))
	select {
	case line := <-retries:
		t.Error(line)
	case err := <-startMigration(t, cfg, build+"\n$$;"):
		if err != nil {
			t.Error(err)
		}
	}
}

// A large table gets its index from a concurrent build, which may be interrupted.
func TestTimerIndexIsBuiltAgainAfterAnInterruption(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	migration, err := fs.ReadFile(store.MigrationFiles, "schema/0027_timers_by_queue.sql")
	if err != nil {
		t.Fatal(err)
	}
	const definition = `SELECT string_agg(pg_get_indexdef(indexrelid) || indisvalid, ' ') FROM pg_index WHERE indexrelid::regclass::text LIKE 'timers_queue_due%'`
	want := query[string](t, pool, definition)
	exec(t, pool, `UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'timers_queue_due'::regclass`)
	if err := <-startMigration(t, db.Config(), string(migration)); err != nil {
		t.Fatal(err)
	}
	if got := query[string](t, pool, definition); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
