package storetest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
)

var (
	//go:embed renew.sql
	renewSQL string
	//go:embed fingerprint.sql
	fingerprintSQL string
)

// Isolated is like New, but the schema is in a database of its own. See IsolatedConfig.
func Isolated(t testing.TB) *store.DB {
	t.Helper()
	return OpenConfig(t, IsolatedConfig(t))
}

// IsolatedConfig is like Config, but the schema is in a database of its own on the shared server.
// Connect with the configuration's URL; the function URL names another database.
//
// The database is a copy of a migrated template. It may be one that an earlier test used, emptied and
// under a new name. A database is not reused after a test has changed its definitions, grants,
// settings or statistics, or has filled a table.
func IsolatedConfig(t testing.TB) store.Config {
	t.Helper()
	p, err := sharedPool()
	if err != nil {
		t.Fatalf("create the template database: %v", err)
	}
	db, err := p.acquire(context.Background())
	if err != nil {
		t.Fatalf("prepare a database: %v", err)
	}
	t.Cleanup(func() {
		if err := p.release(context.Background(), db); err != nil {
			t.Errorf("release the database: %v", err)
		}
	})
	cfg := config(p.server.databaseURL(db.name))
	cfg.Schema = db.name
	return cfg
}

var sharedPool = sync.OnceValues(func() (*databasePool, error) {
	s, err := shared()
	if err != nil {
		return nil, err
	}
	return newDatabasePool(context.Background(), s)
})

// databasePool hands out copies of the template. The list of unused copies is a table on the server, so
// that all test binaries of a run share it.
type databasePool struct {
	server      *Server
	resetScript string

	mu    sync.Mutex
	admin *pgx.Conn // guarded by mu

	dropping sync.Mutex // limits the background drops to one connection
}

// database is a copy of the template.
type database struct {
	name        string // also of its schema
	fingerprint string // from before its last use
}

// acquire returns a database with the contents of a new installation.
func (p *databasePool) acquire(ctx context.Context) (database, error) {
	for {
		db, err := p.takeUnused(ctx)
		if errors.Is(err, pgx.ErrNoRows) {
			return p.create(ctx)
		}
		if err != nil {
			return db, err
		}
		if err := p.reset(ctx, &db); err == nil {
			return db, nil
		}
		// DROP DATABASE waits for every backend of the server, and another test may have suspended
		// one. The drop only frees space, so no test waits for it.
		go func() {
			p.dropping.Lock()
			defer p.dropping.Unlock()
			_ = execute(p.server.URL, "DROP DATABASE "+db.name+" WITH (FORCE)")
		}()
	}
}

func (p *databasePool) takeUnused(ctx context.Context) (db database, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err = p.admin.QueryRow(ctx, `DELETE FROM storetest.unused
		WHERE name = (SELECT name FROM storetest.unused ORDER BY released LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING name, fingerprint`).Scan(&db.name, &db.fingerprint)
	return db, err
}

// release ends the sessions that a test has left open, and offers its database to the next.
func (p *databasePool) release(ctx context.Context, db database) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := p.admin.Exec(ctx, `INSERT INTO storetest.unused (name, fingerprint)
		SELECT $1::text, $2 FROM (SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = $1::text) ended`,
		db.name, db.fingerprint)
	return err
}

func (p *databasePool) create(ctx context.Context) (database, error) {
	name := "t_" + random()
	db := database{name: name}
	if err := p.server.copyTemplate(name); err != nil {
		return db, err
	}
	conn, err := pgx.Connect(ctx, p.server.databaseURL(name))
	if err != nil {
		return db, err
	}
	defer func() { _ = conn.Close(ctx) }()
	return db, db.renew(ctx, conn, templateName, "")
}

// reset empties a used database. The new name keeps out any client that outlived the last test.
func (p *databasePool) reset(ctx context.Context, db *database) error {
	oldName, name := db.name, "t_"+random()
	if err := execute(p.server.URL, "ALTER DATABASE "+db.name+" RENAME TO "+name); err != nil {
		return err
	}
	db.name = name
	conn, err := pgx.Connect(ctx, p.server.databaseURL(name))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	var fingerprint string
	if err := conn.QueryRow(ctx, fingerprintSQL, oldName).Scan(&fingerprint); err != nil {
		return err
	}
	if fingerprint != db.fingerprint {
		return errors.New("the last test changed more than rows")
	}
	return db.renew(ctx, conn, oldName, p.resetScript)
}

// renew runs a script, makes the database a separate installation, and takes its fingerprint.
func (db *database) renew(ctx context.Context, conn *pgx.Conn, oldSchema, script string) error {
	names := strings.NewReplacer("old_schema", oldSchema, "new_schema", db.name)
	if _, err := conn.Exec(ctx, names.Replace(script+";\n"+renewSQL)); err != nil {
		return err
	}
	return conn.QueryRow(ctx, fingerprintSQL, db.name).Scan(&db.fingerprint)
}

func (s *Server) databaseURL(name string) string {
	return fmt.Sprintf("host=%s user=postgres dbname=%s", s.Dir, name)
}

// execute runs SQL on a new connection.
func execute(url, sql string) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, sql)
	return errors.Join(err, conn.Close(ctx))
}
