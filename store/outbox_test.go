package store_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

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
