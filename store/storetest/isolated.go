package storetest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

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
	return store.Migrate(context.Background(), cfg)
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
	if err := s.copyTemplate(cfg.Schema); err != nil {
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

// copyTemplate creates a database from the template. Each attempt waits five seconds for sessions
// in the template to end, which on a busy machine may be too short for the migration's.
func (s *Server) copyTemplate(name string) error {
	const objectInUse = "55006"
	for began := time.Now(); ; {
		err := execute(s.URL, "CREATE DATABASE "+name+" TEMPLATE "+templateName)
		if pe, ok := errors.AsType[*pgconn.PgError](err); !ok || pe.Code != objectInUse || time.Since(began) > startTimeout {
			return err
		}
	}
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
