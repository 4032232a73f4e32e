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

// templateName names both the template database and its schema.
const templateName = "queen_template"

//go:embed isolate.sql
var isolateSQL string

// template migrates the database that IsolatedConfig copies.
var template = sync.OnceValue(func() error {
	s, err := shared()
	if err != nil {
		return err
	}
	if err := execute(s.URL, "CREATE DATABASE "+templateName); err != nil {
		return err
	}
	cfg := config(s.databaseURL(templateName))
	cfg.Schema = templateName
	if err := store.Migrate(context.Background(), cfg); err != nil {
		return err
	}
	// A database cannot be copied while it has a session, and the migration's may still be exiting.
	return execute(s.URL, "ALTER DATABASE "+templateName+" ALLOW_CONNECTIONS false")
})

// Isolated is like New, but the schema is in a database of its own. See IsolatedConfig.
func Isolated(t testing.TB) *store.DB {
	t.Helper()
	return OpenConfig(t, IsolatedConfig(t))
}

// IsolatedConfig is like Config, but the schema is in a database of its own on the shared server.
// The database is a copy of a migrated template, which is several times faster than migrating.
// Connect with the configuration's URL; the function URL names another database.
func IsolatedConfig(t testing.TB) store.Config {
	t.Helper()
	if err := template(); err != nil {
		t.Fatalf("create the template database: %v", err)
	}
	s, _ := shared() // template has reported any error
	cfg := config("")
	cfg.URL = s.databaseURL(cfg.Schema)
	if err := execute(s.URL, "CREATE DATABASE "+cfg.Schema+" TEMPLATE "+templateName); err != nil {
		t.Fatalf("copy the template database: %v", err)
	}
	t.Cleanup(func() {
		// DROP DATABASE waits for every backend of the server, and another test may have suspended
		// one. The drop only frees space, so the test does not wait for it.
		go func() {
			dropping.Lock()
			defer dropping.Unlock()
			_ = execute(s.URL, "DROP DATABASE "+cfg.Schema+" WITH (FORCE)")
		}()
	})
	if err := execute(cfg.URL, strings.ReplaceAll(isolateSQL, "new_schema", cfg.Schema)); err != nil {
		t.Fatalf("rename the copied schema: %v", err)
	}
	return cfg
}

// dropping limits the background drops to one connection.
var dropping sync.Mutex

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
