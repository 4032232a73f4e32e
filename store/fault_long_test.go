//go:build long

package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestServerThatStoppedIsUnavailableAndFoundAgain(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	cfg := s.Config(t, nil)
	var said bytes.Buffer // needs no lock, because the calls are sequential
	cfg.Log = slog.New(slog.NewTextHandler(&said, nil))
	db := storetest.OpenConfig(t, cfg)
	p := partitions(t, db, "q", 1)
	before := db.Incarnation()
	if before.Epoch != 1 || before.Timeline != 1 || before.SystemID == 0 {
		t.Errorf("first incarnation is %+v", before)
	}
	s.Restart(t, "immediate")
	// The first call may find the connection closed only after it was sent.
	if err := commit(t.Context(), db, p[0], 1); err != nil && !errors.Is(err, store.ErrOutcomeUnknown) && !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("first call after the restart: %v", err)
	}
	if err := commit(t.Context(), db, p[0], 2); err != nil {
		t.Errorf("second call after the restart: %v", err)
	}
	// A restart cannot be told from a restore of older files, so it begins a new epoch.
	restarted := db.Incarnation()
	if restarted.Epoch <= before.Epoch || restarted.Timeline != before.Timeline || restarted.SystemID != before.SystemID {
		t.Errorf("incarnation after a restart is %+v, want another epoch than %+v", restarted, before)
	}
	crashBackend(t, s)
	for opened := false; !opened; { // until the dead connections are replaced
		opened = commit(t.Context(), db, p[0], 2) == nil
	}
	if got := db.Incarnation(); got.Epoch <= restarted.Epoch {
		t.Errorf("incarnation after crash recovery is %+v, want another epoch than %+v", got, restarted)
	}
	s.Stop(t, "fast")
	_ = commit(t.Context(), db, p[0], 3)
	if err := commit(t.Context(), db, p[0], 3); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("call to a stopped server: %v, want ErrUnavailable", err)
	}
	if !strings.Contains(said.String(), "database call failed") {
		t.Errorf("the log says nothing of it:\n%s", said.String())
	}
	if _, err := store.Open(t.Context(), db.Config()); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("Open on a stopped server: %v, want ErrUnavailable", err)
	}
}

// A call must time out when its backend is frozen, even if its context has no deadline, as in
// background work.
func TestACallThatIsNotAnsweredEnds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, table string
		call        func(*store.DB, int64) error
		want        error
	}{
		{"a write", "cursors", func(db *store.DB, p int64) error { return commit(context.Background(), db, p, 5) }, store.ErrOutcomeUnknown},
		{"a read", "log_segments", func(db *store.DB, p int64) error {
			_, err := db.Marks(context.Background(), []int64{p})
			return err
		}, store.ErrUnavailable},
		{"a read of segments", "log_segments", func(db *store.DB, p int64) error {
			_, err := db.Read(context.Background(), []store.ReadSpan{{Partition: p, MaxBytes: 1}}, 1, false)
			return err
		}, store.ErrUnavailable},
		{"a read of keys", "kv", func(db *store.DB, _ int64) error {
			return db.KVRead(context.Background(), []store.KVKey{{NS: "n", Key: "k"}}, nil, 1, func(store.KVRow) {})
		}, store.ErrUnavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			db := openNamed(t, storetest.IsolatedConfig(t), func(cfg *store.Config) {
				cfg.LockTimeout, cfg.StatementTimeout = 6*time.Second, 7*time.Second
			})
			pool := storetest.Pool(t, db)
			p := partitions(t, db, "q", 1)
			release := holdTable(t, pool, c.table)
			defer release()
			for {
				done := make(chan error, 1)
				go func() { done <- c.call(db, p[0]) }()
				pid := backend(t, pool, db, waiting)
				defer func() { _ = syscall.Kill(pid, syscall.SIGCONT) }()
				if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
					t.Fatal(err)
				}
				select {
				case err := <-done:
					if strings.Contains(fmt.Sprint(err), "55P03") {
						continue // the lock timeout fired before the backend was stopped
					}
					if !errors.Is(err, c.want) {
						t.Errorf("%v, want %v", err, c.want)
					}
				case <-time.After(2 * time.Minute):
					t.Error("it waits for an answer that does not come")
				}
				return
			}
		})
	}
}

func TestTimeoutsOnTheServerAreDefinite(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	var said bytes.Buffer // needs no lock, because the calls are sequential
	cfg.Log = slog.New(slog.NewTextHandler(&said, nil))
	db := openNamed(t, cfg, func(c *store.Config) { c.LockTimeout, c.StatementTimeout = 20*time.Millisecond, time.Minute })
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 1)
	release := holdTable(t, pool, "cursors")
	defer release()
	if err := commit(t.Context(), db, p[0], 5); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown) {
		t.Errorf("lock timeout: %v, want ErrUnavailable", err)
	}
	release()

	db = openNamed(t, cfg, func(c *store.Config) { c.LockTimeout, c.StatementTimeout = 500*time.Millisecond, 4*time.Second })
	for _, sql := range []string{
		`CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); RETURN NEW; END'`,
		`CREATE TRIGGER stall AFTER INSERT ON cursors FOR EACH ROW EXECUTE FUNCTION stall()`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if err := commit(t.Context(), db, p[0], 5); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown) {
		t.Errorf("statement timeout: %v, want ErrUnavailable", err)
	}
	// The log names each failed call and the function in which it failed.
	for _, want := range []string{`SQLSTATE 55P03`, `SQLSTATE 57014`, store.InstalledName("cursors_commit"), `function stall()`} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("no %q in the log", want)
		}
	}
	if strings.Contains(said.String(), "INSERT") {
		t.Errorf("the log has statements in it:\n%s", said.String())
	}
	if strings.Count(said.String(), `call="commit offsets"`) != 2 {
		t.Errorf("it is not said twice which call failed:\n%s", said.String())
	}
	if rows, err := db.Cursors(t.Context(), "g", p); err != nil || len(rows) != 0 {
		t.Errorf("after both: %+v, %v; want nothing written", rows, err)
	}
}
