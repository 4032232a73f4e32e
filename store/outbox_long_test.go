//go:build long

package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOutboxCursorSkipsNoRow(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewServer(t, "max_prepared_transactions = 1").Config(t, func(*store.Config) {})
	db := storetest.OpenConfig(t, cfg)
	pool := storetest.Pool(t, db)
	session := outboxSession(t, cfg.URL+" search_path="+cfg.Schema)
	slow := func(sql string) {
		t.Helper()
		if err := session(sql); err != nil {
			t.Fatal(err)
		}
	}
	c := wantOutbox(t, db, store.OutboxCursor{}, "")

	// An older transaction pushes after a newer one has committed.
	slow(`BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT push('q', '1')`)
	exec(t, pool, `BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT push('q', '2'); COMMIT`)
	// Only brokers write the options of queues, and never in a serializable transaction.
	if n := query[int](t, pool, `SELECT count(*) FROM pg_locks WHERE mode = 'SIReadLock' AND relation NOT IN ('queues'::regclass, 'queues_name'::regclass)`); n > 0 {
		t.Errorf("push took %d predicate locks besides those of queues, so it can cause serialization failures", n)
	}
	slow(`SELECT push('q', '3'); COMMIT`)
	c = wantOutbox(t, db, c, "1 2 3")

	// A late commit that is larger than a batch, with savepoints and two phases.
	slow(`BEGIN; SAVEPOINT s; SELECT push('q', '0'); ROLLBACK TO s; SELECT push('q', to_json(n)) FROM generate_series(2, 6) n; PREPARE TRANSACTION 'p'`)
	exec(t, pool, `SELECT push('q', '1')`)
	c = wantOutbox(t, db, wantOutbox(t, db, c, "1"), "")
	slow(`COMMIT PREPARED 'p'`)
	exec(t, pool, `SELECT push('q', '7')`)
	skipped, err := db.ReadOutbox(t.Context(), store.OutboxQuery{After: c, Queues: []string{"q"}, RowsMax: 3})
	if err != nil || len(skipped.Rows) > 0 {
		t.Fatalf("reading the other queues: %+v, %v", skipped, err)
	}
	c = wantOutbox(t, db, skipped.Next.Merge(c), "2 3 4|5 6 7")

	exec(t, pool, `SELECT push('q', rpad(n::text, size)) FROM unnest('{400,400,400,5000,1}'::integer[]) WITH ORDINALITY u(size, n)`)
	c = wantOutbox(t, db, c, "1 2|3|4|5")

	// After a timeout, reads scan a bounded range of ids.
	exec(t, pool, `SELECT push('q', '1'), setval('outbox_pending_id_seq', 499999), push('q', '2')`)
	slow(`BEGIN; LOCK outbox_pending`)
	canceled := make(chan store.OutboxBatch)
	go func() {
		b, _ := db.ReadOutbox(t.Context(), store.OutboxQuery{After: c, RowsMax: 3})
		canceled <- b
	}()
	poll.Until(t, "a blocked statement is canceled", func() bool {
		return query[int](t, pool, `SELECT count(pg_cancel_backend(pid)) FROM pg_locks WHERE NOT granted`) > 0
	})
	c = (<-canceled).Next
	slow(`COMMIT`)
	c = wantOutbox(t, db, c, "1||2")

	// A dump from another server has transaction ids in this server's past and future.
	exec(t, pool, `INSERT INTO outbox_pending (xact, size, queue, payload) VALUES (1e12, 1, 'q', '1'), (5, 1, 'q', '2');
		UPDATE cluster SET system_identifier = 1`)
	restored := storetest.Open(t, db)
	id := query[int64](t, pool, `SELECT min(id) FROM outbox_pending`)
	if err := restored.RejectOutbox(t.Context(), skipped.Epoch, []int64{id}, []string{"stale"}); !errors.Is(err, store.ErrOutboxChanged) {
		t.Errorf("a write with ids of the previous epoch: %v, want ErrOutboxChanged", err)
	}
	wantOutbox(t, restored, c, "|1 2")
}

func TestPushAsAnApplicationRole(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	cfg, pool := db.Config(), storetest.Pool(t, db)
	role := cfg.Schema + "_app"
	exec(t, pool, `CREATE ROLE `+role+` LOGIN`)
	session := outboxSession(t, cfg.URL+" user="+role)
	want := func(sql, failure string) {
		t.Helper()
		err := session(strings.ReplaceAll(sql, "queen.", cfg.Schema+"."))
		if (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
			t.Errorf("%s: error %v, want %q", sql, err, failure)
		}
	}
	// All other functions run with the caller's rights, and so give access to nothing.
	wantAccess := func(want string) {
		t.Helper()
		if got := query[string](t, pool, `SELECT COALESCE(string_agg(name, ' ' ORDER BY name), '') FROM (
			SELECT proname, pronamespace FROM pg_proc WHERE prosecdef AND has_function_privilege($1::name, oid, 'EXECUTE') UNION
			SELECT relname, relnamespace FROM pg_class WHERE has_table_privilege($1, oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, TRIGGER')
		) o(name, schema) WHERE schema = current_schema()::regnamespace`, role); got != want {
			t.Errorf("the role can use %q, want %q", got, want)
		}
	}
	wantAccess("")
	want(`SELECT queen.push('q', '1')`, "permission denied")
	exec(t, pool, `GRANT USAGE ON SCHEMA `+cfg.Schema+` TO `+role)
	for _, overload := range []string{`push('q', '1', 1)`, `schedule('q', 1, '1', now())`, `cancel_timer('q', 1)`} {
		want("SELECT queen."+overload, "permission denied for function")
	}
	exec(t, pool, `SELECT grant_push($1::text::regrole)`, role)
	want(`CREATE TEMP TABLE outbox_pending (n integer); -- must not receive the rows
		CREATE FUNCTION pg_temp.publish() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM queen.push('q', to_jsonb(NEW)); RETURN NULL; END$$;
		CREATE TRIGGER publish AFTER INSERT ON outbox_pending FOR EACH ROW EXECUTE FUNCTION pg_temp.publish()`, "")
	migrateEdited(t, cfg, "group_lag", "\nBEGIN", "\nBEGIN -- edited") // grants outlast an upgrade
	wantAccess("cancel_timer push push_bytes schedule schedule_bytes")
	want(`INSERT INTO outbox_pending SELECT 1; SELECT queen.push('q', '[2]'), queen.push(payload => '3'::json, queue => 'q'),
		queen.push('q', '4'::varchar), queen.push_bytes('q', '5', repeat('i', 65535))`, "")
	want(`SELECT queen.schedule('q', 1, '1', now(), 2), queen.cancel_timer('q', 1)`, "")
	for call, failure := range map[string]string{
		`push(NULL, '1')`:                                         "queue must",
		`push('q', NULL)`:                                         "payload must",
		`push('q', NULL::json)`:                                   "payload must",
		`push('q', NULL::jsonb)`:                                  "payload must",
		`push('q', '{')`:                                          "type json",
		`push('q', '1', '')`:                                      "transaction_id must",
		`push('q', '1', repeat('é', 32768))`:                      "transaction_id must",
		`push('q', '1', headers => '[]')`:                         "headers must",
		`push('q', '1', headers => '{"a": []}')`:                  "headers must",
		`push('q', '1', headers => '{"a": {}}')`:                  "headers must",
		`push_bytes('q', NULL)`:                                   "needs a key",
		`push('q', '1', key => repeat(repeat('k', 1024), 65536))`: "maxMessageBytes",
		`partitions_ensure('q', '{p}')`:                           "permission denied",
		`grant_monitor(current_user::text::regrole)`:              "permission denied",
	} {
		want("SELECT queen."+call, failure)
	}
	wantOutbox(t, db, store.OutboxCursor{}, `{"n": 1} [2] 3|4|5`)

	partitions(t, db, "q", 1)
	exec(t, pool, `SELECT grant_monitor($1::text::regrole)`, role)
	wantAccess("cancel_timer consumer_lag consumer_lag_rows outbox_backlog partition_info push push_bytes queue_info schedule schedule_bytes timer_info")
	want(`TABLE queen.queue_info; TABLE queen.partition_info; TABLE queen.consumer_lag; TABLE queen.outbox_backlog`, "")
	if n := query[int](t, pool, `SELECT count(*) FROM unnest('{queue_info,partition_info,consumer_lag,outbox_backlog,outbox_failed,timer_info}'::regclass[]) v
		WHERE pg_relation_is_updatable(v, false) <> 0`); n > 0 {
		t.Errorf("%d views are updatable", n)
	}
}
