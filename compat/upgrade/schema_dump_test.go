//go:build release

package upgrade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// Rails commits such a dump as structure.sql, and builds its test databases from it.
func TestSchemaOnlyDumpOfThePreviousReleaseOpens(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	start(t, previousRelease.binary, broker.Config{DataDir: dir})
	source, dump := openDatabase(t, dir), filepath.Join(t.TempDir(), "structure.sql")
	source.exec(t, `CREATE DATABASE loaded`)
	url := strings.Replace(source.url, "/queen?", "/loaded?", 1)
	pg, err := broker.Postgres(dir)
	check(t, err)
	commandLine, err := os.ReadFile(filepath.Join(pg.Dir, "postmaster.opts"))
	server, _, _ := strings.Cut(string(commandLine), ` "`)
	_, dumpErr := run(t.Context(), ".", filepath.Join(filepath.Dir(server), "pg_dump"), "--schema-only", "--no-owner", "--no-privileges", "--file", dump, source.url)
	_, loadErr := run(t.Context(), ".", filepath.Join(filepath.Dir(server), "psql"), "--set=ON_ERROR_STOP=1", "--single-transaction", "--file", dump, url)
	check(t, err, dumpErr, loadErr)
	check(t, database{url: url}.migrate(t, currentBinary))

	current := start(t, currentBinary, broker.Config{DatabaseURL: url})
	equal(t, "push", current.push(t, "orders", "a"), "[queued]")
	old := start(t, previousRelease.binary, broker.Config{DatabaseURL: url})
	equal(t, "push to a released broker beside it", old.push(t, "orders", "b"), "[queued]")
	wantNoSQLErrors(t, old, current)
}
