//go:build release

package queen_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// The database is rolled back behind the brokers: from a file copy (same system identifier
// and timeline), from a dump, and by promoting a lagging standby. Lost messages must not
// be served or count as duplicates, and new ones must have a higher leader epoch.
func TestRestoreStartsANewDatabaseEpoch(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		keep    func(*testing.T, *storetest.Server, string) (restore func())
		running bool
	}{
		{"files while brokers run", keepFiles, true},
		{"database while none runs", keepDatabase, false},
		{"schema under open connections", keepSchema, true},
		{"standby that was behind", keepStandby, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := storetest.NewServer(t)
			makeDatabase(t, s)
			cfg := s.Config(t, func(c *store.Config) { c.URL = "host=" + s.Dir + " user=postgres dbname=d" })
			b := enginetest.OpenTwo(t, cfg)
			b.Push(t, 0, queentype.Queued, 0, 10)
			restore := c.keep(t, s, cfg.Schema)
			b.Push(t, 0, queentype.Queued, 10, 30) // lost in the restore
			for i := range b {
				// Taking the backup may have closed connections, which each broker detects separately.
				whenServed(t, func() error { return b[i].TryFetch(t.Context()) })
				if n := len(enginetest.FetchAll(t, b[i].Broker, "q", "")); n != 30 {
					t.Fatalf("%d messages, want 30", n)
				}
			}
			for i := range b {
				var popped []queentype.Popped
				whenServed(t, func() (err error) {
					popped, err = b[i].Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: fmt.Sprint(i), Batch: 1, Lease: time.Hour}) // also lost
					return err
				})
				if len(popped) != 1 {
					t.Fatalf("popped %+v", popped)
				}
			}
			producer, version := b.AllocateIDs(t)
			epoch := b[0].DB.Incarnation().Epoch
			if !c.running {
				b.Stop(t)
			}
			restore()
			if !c.running {
				b = enginetest.OpenTwo(t, cfg)
			}
			for i := range b {
				poll.Until(t, "the restore is noticed", func() bool {
					if b[i].DB.Incarnation().Epoch > epoch {
						return true
					}
					_, _ = b[i].DB.CatalogVersion(t.Context())
					return false
				})
			}
			for i := range b {
				f, err := b[i].Fetch(t.Context(), queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: "q", Offset: 20, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
				if err != nil || !errors.Is(f[0].Err, queentype.ErrOffsetOutOfRange) {
					t.Errorf("fetch of lost offsets: %d messages, %v, %v", len(f[0].Messages), f[0].Err, err)
				}
			}
			for i := range b { // both leases were lost
				popped, err := b[i].Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: fmt.Sprint(i), Batch: 1, Wait: time.Minute})
				if err != nil || len(popped) != 1 || popped[0].Messages[0].Offset != 0 {
					t.Errorf("popped %+v, %v", popped, err)
				}
			}
			if p, v := b.AllocateIDs(t); p <= producer || v <= version {
				t.Errorf("producer id %d and version %d must exceed %d and %d from before the restore", p, v, producer, version)
			}
			b.Push(t, 1, queentype.Queued, 50, 60) // reuses offsets 10 to 20, which the other broker had cached
			b.Push(t, 0, queentype.Duplicate, 50, 60)
			b.Push(t, 0, queentype.Duplicate, 0, 10)
			b.Push(t, 0, queentype.Queued, 10, 30)
			b.Push(t, 1, queentype.Duplicate, 10, 30)
			if got := enginetest.FetchAll(t, b[1].Broker, "q", ""); len(got) != 40 {
				t.Errorf("%d messages are stored, want 40", len(got))
			}
			b.Stop(t)
		})
	}
}

// whenServed retries until the database is available.
func whenServed(t *testing.T, ask func() error) {
	t.Helper()
	poll.NoError(t, "the request is served", func() error {
		err := ask()
		if err != nil && !errors.Is(err, queentype.ErrUnavailable) {
			t.Fatal(err)
		}
		return err
	})
}

// makeDatabase creates database d.
func makeDatabase(t *testing.T, s *storetest.Server) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	if _, err := conn.Exec(t.Context(), `CREATE DATABASE d`); err != nil {
		t.Fatal(err)
	}
}

// keepStandby disconnects a standby. Restoring promotes it at the primary's address.
func keepStandby(t *testing.T, s *storetest.Server, _ string) func() {
	r := s.Standby(t, "standby")
	sql := func(s *storetest.Server, text string) string {
		t.Helper()
		return strings.TrimSpace(string(s.Run(t, []byte(text), "psql", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1")))
	}
	until := func(text string) {
		t.Helper()
		poll.Until(t, text, func() bool { return sql(s, text) == "t" })
	}
	end := sql(s, `SELECT pg_current_wal_lsn()`)
	until(`SELECT count(*) = 1 FROM pg_stat_replication WHERE flush_lsn >= '` + end + `'`)
	sql(r, `ALTER SYSTEM SET primary_conninfo = ''`)
	sql(r, `SELECT pg_reload_conf()`)
	until(`SELECT count(*) = 0 FROM pg_stat_replication`)
	return func() {
		s.Stop(t, "immediate")
		r.Promote(t)
		const socket = ".s.PGSQL.5432"
		if err := errors.Join(os.RemoveAll(filepath.Join(s.Dir, socket)), os.Symlink(filepath.Join(r.Dir, socket), filepath.Join(s.Dir, socket))); err != nil {
			t.Fatal(err)
		}
	}
}

// keepFiles copies the files of a stopped server.
func keepFiles(t *testing.T, s *storetest.Server, _ string) func() {
	s.Stop(t, "fast")
	dir := s.Copy(t)
	s.Start(t)
	return func() {
		s.Stop(t, "fast")
		s.PutBack(t, dir)
		s.Start(t)
	}
}

// keepDatabase dumps the database. Restoring closes all connections.
func keepDatabase(t *testing.T, s *storetest.Server, _ string) func() {
	dump := s.Run(t, nil, "pg_dump", "-Fc", "d")
	return func() {
		s.Run(t, nil, "dropdb", "--force", "d")
		s.Run(t, nil, "createdb", "-T", "template0", "d")
		s.Run(t, dump, "pg_restore", "--exit-on-error", "-d", "d")
	}
}

// keepSchema dumps the schema. Restoring leaves connections open.
func keepSchema(t *testing.T, s *storetest.Server, schema string) func() {
	dump := s.Run(t, nil, "pg_dump", "-n", schema, "d")
	return func() {
		s.Run(t, []byte("BEGIN; DROP SCHEMA "+schema+" CASCADE;\n"+string(dump)+"\nCOMMIT;"), "psql", "-q", "-v", "ON_ERROR_STOP=1", "d")
	}
}
