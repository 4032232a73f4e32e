package store_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// outboxSession returns a function that runs SQL on a connection of its own.
func outboxSession(t *testing.T, url string) func(sql string) error {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return func(sql string) error {
		_, err := conn.Exec(t.Context(), storetest.SQL(sql))
		return err
	}
}

// wantOutbox reads and deletes rows until the cursor has caught up, and compares their payloads.
// A "|" in want separates batches.
func wantOutbox(t *testing.T, db *store.DB, c store.OutboxCursor, want string) store.OutboxCursor {
	t.Helper()
	pool := storetest.Pool(t, db)
	defer pool.Close()
	var batches []string
	for more := true; more; more = !c.CaughtUp() {
		b, err := db.ReadOutbox(t.Context(), store.OutboxQuery{After: c, RowsMax: 3, BytesMax: 1000})
		if err != nil {
			t.Fatal(err)
		}
		var payloads []string
		for _, r := range b.Rows {
			payloads = append(payloads, strings.TrimSpace(string(r.Payload)))
			exec(t, pool, `DELETE FROM outbox_pending WHERE id = $1`, r.ID)
		}
		c, batches = b.Next, append(batches, strings.Join(payloads, " "))
	}
	if got := strings.Join(batches, "|"); got != want {
		t.Fatalf("read %q, want %q", got, want)
	}
	return c
}

//tier:gate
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

// A crash recovery reuses the transaction ids that had not reached the WAL.
func TestOutboxCursorDoesNotOutliveACrash(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	const reuseID = `INSERT INTO outbox_pending (xact, size, queue, payload) VALUES (5, 1, 'q', '1'); SELECT push('q', '2')`
	before := wantOutbox(t, db, store.OutboxCursor{}, "")
	simulateCrash(t, db)
	exec(t, pool, reuseID)
	after := wantOutbox(t, db, before, "|1 2")
	exec(t, pool, reuseID)
	wantOutbox(t, db, after.Merge(before), "1 2")
}

// That recovery can also reuse the row ids of an application that commits asynchronously.
func TestOutboxBatchDoesNotOutliveACrash(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	exec(t, storetest.Pool(t, db), `SELECT push('q', '1')`)
	for _, want := range []error{store.ErrOutboxChanged, nil} {
		b, err := db.ReadOutbox(t.Context(), store.OutboxQuery{RowsMax: 1, BytesMax: 1000})
		if err != nil || len(b.Rows) != 1 {
			t.Fatalf("read %+v, %v", b, err)
		}
		if want != nil {
			simulateCrash(t, db)
		}
		if err := db.RejectOutbox(t.Context(), b.Epoch, []int64{b.Rows[0].ID}, []string{"too large"}); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
}

func TestOutboxPollDoesNotReadDeletedRows(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, w := storetest.Pool(t, db), newWatch(t, db)
	// The old transaction has a snapshot and uncommitted rows of its own.
	const fill = `INSERT INTO outbox_pending (size, queue, payload) SELECT 1, 'q', repeat('x', 1000)::bytea FROM generate_series(1, 2000);`
	old := outboxSession(t, db.Config().URL+" search_path="+db.Config().Schema)
	if err := errors.Join(old(`BEGIN ISOLATION LEVEL REPEATABLE READ;`+fill), w.exec("PREPARE poll AS "+store.StatementText("outbox_read"), pgx.QueryExecModeExec)); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, fill)
	exec(t, pool, `DELETE FROM outbox_pending`)
	var from, xmax int64
	var running []int64
	poll := func(prefix string) pgx.Row {
		args := store.Bind("outbox_read", store.Args{
			{"from", from},
			{"xmax", xmax},
			{"running", running},
			{"span", nil},
			{"queues", "{}"},
			{"only", false},
			{"limit", 10},
			{"bytes", 1000},
			{"headers_max", 10},
		})
		return w.conn.QueryRow(t.Context(), prefix+`EXECUTE poll($1, $2, $3, $4, $5, $6, $7, $8, $9)`, append([]any{pgx.QueryExecModeSimpleProtocol}, args...)...)
	}
	err := poll("").Scan(nil, nil, nil, nil, nil, nil, nil, nil, &from, &xmax, &running, nil)
	if err != nil {
		t.Fatal(err)
	}
	var counts []int
	for range 5 {
		var plans []struct{ Plan map[string]any }
		err = poll("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ").Scan(&plans)
		if err != nil {
			t.Fatal(err)
		}
		counts = append(counts, int(plans[0].Plan["Shared Hit Blocks"].(float64)+plans[0].Plan["Shared Read Blocks"].(float64)))
	}
	if pages := medianPages(counts); pages > 150 {
		t.Errorf("an empty poll read %v pages; each set of rows fills 286", pages)
	}
}

//tier:gate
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

func TestOutboxFastPathPublishesEachRowOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	partition := partitions(t, db, "q", 1)[0]
	exec(t, pool, `UPDATE queues SET dedup_window_seconds = 3600`)
	read := func() store.OutboxBatch {
		b, err := db.ReadOutbox(t.Context(), store.OutboxQuery{RowsMax: 1, BytesMax: 1000})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	if read().Used {
		t.Error("a new outbox counts as used")
	}
	exec(t, pool, `SELECT push('q', '1') FROM generate_series(1, 6)`)
	// publish proposes that the log ends at known, and has not the id.
	publish := func(b store.OutboxBatch, known int64, id byte, want string) {
		t.Helper()
		results, err := db.PublishOutbox(t.Context(), b.Epoch, []store.OutboxSegment{{
			Segment: store.Segment{
				Partition: partition, Epoch: db.Incarnation().Epoch, Known: known, Verified: known - 1, Window: 3600, IDHi: 1, IDLo: b.Rows[0].ID,
				Header: make([]byte, 32), Data: []byte("1234"), Hashes: [][16]byte{{id}}, Parts: []store.Part{{Bytes: 4, Batches: 1, Span: 1, Records: 1, Producer: -1}},
			},
			Rows: []int64{b.Rows[0].ID}, Positions: []int32{0},
		}}, false)
		got := fmt.Sprint(err)
		if err == nil {
			got = map[store.SegmentStatus]string{store.SegmentStored: "stored", store.SegmentDuplicates: "duplicate", store.SegmentBusy: "busy"}[results[0].Status]
		}
		got += query[string](t, pool, `SELECT format(', %s in the log, %s pending', (SELECT count(*) FROM log_txns), (SELECT count(*) FROM outbox_pending))`)
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	publish(read(), 0, 1, "stored, 1 in the log, 5 pending")
	published := read()
	publish(published, 1, 2, "stored, 2 in the log, 4 pending")
	publish(published, 2, 3, "outbox rows changed, 2 in the log, 4 pending")
	publish(read(), 1, 2, "duplicate, 2 in the log, 3 pending")
	publish(read(), 1, 3, "stored, 3 in the log, 2 pending")
	for lock, want := range map[string]string{`outbox_pending`: "outbox rows changed", `log_partitions`: "busy"} {
		_, finish := openTransaction(t, pool, `SELECT FROM `+lock+` FOR UPDATE`)
		publish(read(), 3, 4, want+", 3 in the log, 2 pending")
		finish()
	}
	exec(t, pool, `DELETE FROM outbox_pending`)
	if !read().Used {
		t.Error("an emptied outbox counts as new")
	}
}
