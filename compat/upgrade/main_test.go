//go:build long

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/released"
	"queenmq/compat/testkit/level"
	"queenmq/store/storetest"
)

const (
	currentSource = "../.."
	timeout       = 2 * time.Minute
)

// workDir holds the released sources and all binaries.
var workDir string

func TestMain(m *testing.M) {
	var err error
	workDir, err = os.MkdirTemp("", "queen-upgrade-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	_ = os.RemoveAll(workDir)
	os.Exit(code)
}

// release is a commit whose data must open.
type release struct {
	name           string
	featureLevel   int
	source, binary func() (string, error)
}

var (
	previousRelease = newRelease(released.Newest, 8)
	releases        = []release{
		newRelease("0.1.0", 0), newRelease("0.2.0", 3), newRelease("0.3.0", 4), newRelease("0.4.0", 5), newRelease("0.5.0", 6),
		newRelease("0.6.0", 6), newRelease("0.7.0", 7), previousRelease,
	}
)

func newRelease(name string, featureLevel int) release {
	r, ctx := release{name: name, featureLevel: featureLevel}, context.Background()
	r.source = sync.OnceValues(func() (string, error) { return released.Extract(ctx, name, workDir) })
	r.binary = sync.OnceValues(func() (string, error) {
		source, err := r.source()
		if err != nil {
			return "", err
		}
		return released.Build(ctx, source)
	})
	return r
}

// atLeast reports whether r is the named release or a later one.
func (r release) atLeast(name string) bool {
	index := func(name string) int {
		return slices.IndexFunc(releases, func(r release) bool { return r.name == name })
	}
	return index(r.name) >= index(name)
}

// forEachRelease runs a test with each release, or in the gate with the newest.
func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range level.Choose(releases[len(releases)-1:], releases) {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

var currentBinary = sync.OnceValues(func() (string, error) { return broker.Build(context.Background(), workDir) })

var run = released.Run

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// equal compares a value's printed form.
func equal(t *testing.T, what string, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: got %v, want %s", what, got, want)
	}
}

// start runs a broker until the test ends.
func start(t *testing.T, binary func() (string, error), cfg broker.Config) node {
	t.Helper()
	var err error
	cfg.Binary, err = binary()
	check(t, err)
	if cfg.DataDir == "" {
		cfg.DataDir = broker.TempDataDir(t)
	}
	p, err := broker.Start(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() {
		check(t, p.Kill())
		if log := p.Log(); t.Failed() {
			t.Logf("end of the log of %s:\n%s", filepath.Base(cfg.Binary), log[max(0, len(log)-2000):])
		}
	})
	return node{Process: p}
}

// database is an administrator's connection to PostgreSQL.
type database struct {
	url  string
	conn *pgx.Conn
}

func openDatabase(t *testing.T, dataDir string) database {
	t.Helper()
	pg, err := broker.Postgres(dataDir)
	check(t, err)
	return connect(t, pg.URL())
}

func connect(t *testing.T, url string) database {
	t.Helper()
	cfg, err := pgx.ParseConfig(url)
	check(t, err)
	cfg.RuntimeParams["search_path"] = "queen"
	conn, err := pgx.ConnectConfig(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return database{url, conn}
}

// migrate runs queen migrate with a binary.
func (db database) migrate(t *testing.T, binary func() (string, error)) error {
	t.Helper()
	path, err := binary()
	check(t, err)
	_, err = run(t.Context(), ".", path, "migrate", "--database-url", db.url)
	return err
}

func (db database) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := db.conn.Exec(t.Context(), sql)
	check(t, err)
}

func (db database) column(t *testing.T, sql string) []string {
	t.Helper()
	rows, err := db.conn.Query(t.Context(), storetest.SQL(sql))
	check(t, err)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	check(t, err)
	return values
}
