package store_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/internal/connpool"
	"queenmq/store/storetest"
)

// commit commits an offset. Tests block this write by locking the table cursors.
func commit(ctx context.Context, db *store.DB, partition, offset int64) error {
	_, err := db.CommitCursors(ctx, "g", store.Fence{}, []store.CursorRow{{Partition: partition, Offset: offset}}, true, nil)
	return err
}

// holdTable locks a table exclusively until release is called.
func holdTable(t *testing.T, pool *pgxpool.Pool, table string) (release func()) {
	t.Helper()
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(t.Context(), "LOCK TABLE "+table+" IN ACCESS EXCLUSIVE MODE"); err != nil {
		t.Fatal(err)
	}
	return sync.OnceFunc(func() {
		if err := tx.Rollback(context.Background()); err != nil {
			t.Errorf("release %s: %v", table, err)
		}
	})
}

// backend waits until a backend of db meets a condition on pg_stat_activity, and returns its pid.
// db must come from openNamed.
func backend(t *testing.T, pool *pgxpool.Pool, db *store.DB, condition string) (pid int) {
	t.Helper()
	sql := fmt.Sprintf(`SELECT COALESCE(min(pid), 0) FROM pg_stat_activity WHERE application_name = 'queen/%s' AND %s`,
		db.Config().Application, condition)
	for pid == 0 {
		if err := pool.QueryRow(t.Context(), sql).Scan(&pid); err != nil {
			t.Fatal(err)
		}
	}
	return pid
}

const waiting = "wait_event_type = 'Lock'"

// openNamed opens a DB with a unique application name, which identifies its backends.
func openNamed(t *testing.T, cfg store.Config, change func(*store.Config)) *store.DB {
	t.Helper()
	cfg.Application = "test/" + cfg.Schema
	if change != nil {
		change(&cfg)
	}
	return storetest.OpenConfig(t, cfg)
}

func TestTerminatedWriteIsUnknownAndReadUnavailable(t *testing.T) {
	t.Parallel()
	db := openNamed(t, storetest.IsolatedConfig(t), nil)
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 1)
	for _, c := range []struct {
		name, table string
		call        func() error
		want        error
	}{
		{"write", "cursors", func() error { return commit(t.Context(), db, p[0], 5) }, store.ErrOutcomeUnknown},
		{"read", "log_segments", func() error { _, err := db.Marks(t.Context(), p); return err }, store.ErrUnavailable},
	} {
		release := holdTable(t, pool, c.table)
		done := make(chan error, 1)
		go func() { done <- c.call() }()
		pid := backend(t, pool, db, waiting)
		if _, err := pool.Exec(t.Context(), `SELECT pg_terminate_backend($1)`, pid); err != nil {
			t.Fatal(err)
		}
		if err := <-done; !errors.Is(err, c.want) {
			t.Errorf("terminated %s: %v, want %v", c.name, err, c.want)
		}
		release()
		if err := c.call(); err != nil {
			t.Errorf("%s repeated: %v", c.name, err)
		}
	}
}

func TestLostConnectionDropsIdleOnes(t *testing.T) {
	t.Parallel()
	db := openNamed(t, storetest.IsolatedConfig(t), nil)
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 1)
	write, read, _ := db.Pools()
	var wg sync.WaitGroup
	conns := make(chan *connpool.Conn, 2)
	for range 2 { // two idle connections
		wg.Go(func() {
			conn, err := read.Acquire(t.Context())
			if err != nil {
				t.Errorf("Acquire: %v", err)
				return
			}
			conns <- conn
		})
	}
	wg.Wait()
	for range 2 {
		(<-conns).Release()
	}
	if n := read.Stats().Idle; n != 2 {
		t.Fatalf("%d idle connections, want 2", n)
	}
	release := holdTable(t, pool, "cursors")
	defer release()
	done := make(chan error, 1)
	go func() { done <- commit(t.Context(), db, p[0], 5) }()
	if _, err := pool.Exec(t.Context(), `SELECT pg_terminate_backend($1)`, backend(t, pool, db, waiting)); err != nil {
		t.Fatal(err)
	}
	<-done
	if n := read.Stats().Idle + write.Stats().Idle; n != 0 {
		t.Errorf("%d idle connections after one was terminated, want 0", n)
	}
}

func TestContextThatEndsWhileWaitingLeavesOutcomeUnknown(t *testing.T) {
	t.Parallel()
	db := openNamed(t, storetest.IsolatedConfig(t), nil)
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 1)
	release := holdTable(t, pool, "cursors")
	defer release()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- commit(ctx, db, p[0], 5) }()
	backend(t, pool, db, waiting)
	cancel()
	if err := <-done; !errors.Is(err, store.ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Errorf("canceled while waiting: %v, want ErrOutcomeUnknown", err)
	}
	if err := commit(ctx, db, p[0], 5); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown) {
		t.Errorf("canceled before: %v, want ErrUnavailable", err)
	}
}

// crashBackend kills a backend and waits for the end of the crash recovery. Other sessions keep
// working until the server notices the crash, and a fast shutdown during the recovery can hang.
func crashBackend(t *testing.T, s *storetest.Server) {
	t.Helper()
	connect := func() *pgx.Conn {
		conn, err := pgx.Connect(t.Context(), s.URL)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the crash has broken it
		return conn
	}
	killed, other := connect(), connect()
	if err := syscall.Kill(int(killed.PgConn().PID()), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Exec(t.Context(), `SELECT pg_sleep(60)`); err == nil {
		t.Fatal("another session outlived the crash")
	}
	poll.Until(t, "the server accepts connections", func() bool {
		conn, err := pgx.Connect(t.Context(), s.URL)
		return err == nil && conn.Close(t.Context()) == nil
	})
}

// A pooler or an administrator may deallocate a connection's prepared statements.
func TestAppendPreparesItsStatementAnew(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.WriteConns = 1
	db := storetest.OpenConfig(t, cfg)
	_, p, err := db.EnsurePartition(t.Context(), "q", "0")
	if err != nil {
		t.Fatal(err)
	}
	next := int64(0)
	add := func() error {
		r, err := db.Append(t.Context(), []store.Segment{{
			Partition: p.ID, Epoch: db.Incarnation().Epoch, Known: next, Window: 3600, Verified: -1,
			IDHi: 7 << 12, IDLo: next + 1, Header: make([]byte, 24+32), Data: []byte("x"),
			Parts: []store.Part{{Bytes: 1, Batches: 1, Span: 1, Records: 1, Producer: -1}},
		}}, true)
		if err == nil {
			next = r[0].Next
		}
		return err
	}
	if err := add(); err != nil {
		t.Fatal(err)
	}
	write, _, _ := db.Pools()
	if _, err := write.Exec(t.Context(), "DEALLOCATE ALL"); err != nil {
		t.Fatal(err)
	}
	if err := add(); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("without its statement: %v", err)
	}
	if err := add(); err != nil || next != 2 {
		t.Fatalf("the end is %d, %v", next, err)
	}
}
