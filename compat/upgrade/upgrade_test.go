//go:build long

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// externalDatabase returns an empty PostgreSQL database that outlives the test's brokers.
func externalDatabase(t *testing.T) database {
	t.Helper()
	dir := broker.TempDataDir(t)
	start(t, currentBinary, broker.Config{DataDir: dir}) // only runs the server
	host := openDatabase(t, dir)
	host.exec(t, `CREATE DATABASE external`)
	return connect(t, strings.Replace(host.url, "/queen?", "/external?", 1))
}

func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	r := previousRelease
	_, err := currentBinary() // before the load starts
	check(t, err)
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url, Args: r.args(t)}
	old := start(t, r.binary, cfg)
	stored := storeState(t, r, old, db)
	want := readState(t, old)
	db.exec(t, `CREATE PUBLICATION everything FOR ALL TABLES`)

	oldLoad := startLoad(t, "load-old", old)
	oldLoad.advance(t, 20) // its connections now have cached plans
	current := start(t, currentBinary, cfg)
	newLoad := startLoad(t, "load-new", current)
	sameState(t, "released broker after the migration", readState(t, old), want)
	sameState(t, "new broker beside it", readState(t, current), want)
	oldLoad.advance(t, 20)
	old.migratedAt = len(old.Log())
	newLoad.advance(t, 20)
	equal(t, "feature level beside the released broker", db.column(t, `SELECT feature_level::text FROM cluster`)[0], fmt.Sprint(r.featureLevel))
	equal(t, "released broker reads the new one's record", at(old.call(t, "GET /api/v1/messages?queue=load-new", ""), "messages", 0) != nil, "true")

	oldLoad.stop(t)
	check(t, old.Stop(timeout))
	newLoad.advance(t, 20)
	newLoad.stop(t)
	verifyLoads(t, current, oldLoad, newLoad)
	sameState(t, "new broker alone", readState(t, current), want)

	restarted := start(t, r.binary, cfg)
	equal(t, "push to a restarted released broker", restarted.push(t, "many", "0", "newer"), "[duplicate queued]")
	testJobQueuesAreShared(t, restarted, current)
	testConversion(t, restarted, current)
	check(t, restarted.Stop(timeout))

	stored.resume(t, current, db) // last, because it may raise the feature level
	wantNoSQLErrors(t, old, restarted, current)
}

// wantNoSQLErrors reads the logs, because retries and background tasks would hide SQL that no longer fits the schema.
// A call that waits for a table while a migration adds a column to it is rolled back, and its client retries.
func wantNoSQLErrors(t *testing.T, nodes ...node) {
	t.Helper()
	for _, n := range nodes {
		log := n.Log()
		log = strings.ReplaceAll(log[:n.migratedAt], "return row do not match (SQLSTATE 42804)", "") + log[n.migratedAt:]
		for line := range strings.Lines(log) {
			if strings.Contains(line, "SQLSTATE 42") || strings.Contains(line, "SQLSTATE 2") {
				t.Errorf("a broker logged %s", line)
			}
		}
	}
}

func TestReleasedDataDirectoryOpens(t *testing.T) { forEachRelease(t, testReleasedDataDirectoryOpens) }

func testReleasedDataDirectoryOpens(t *testing.T, r release) {
	cfg := broker.Config{DataDir: broker.TempDataDir(t), Args: r.args(t)}
	old := start(t, r.binary, cfg)
	stored := storeState(t, r, old, openDatabase(t, cfg.DataDir))
	want := readState(t, old)
	check(t, old.Stop(timeout))

	current := start(t, currentBinary, cfg)
	sameState(t, "new broker", readState(t, current), want)
	equal(t, "feature level", openDatabase(t, cfg.DataDir).column(t, `SELECT feature_level::text FROM cluster`)[0], fmt.Sprint(previousRelease.featureLevel))
	equal(t, "push", current.push(t, "many", "7", "other"), "[duplicate queued]")
	message := filepath.Join(t.TempDir(), "message")
	check(t, os.WriteFile(message, []byte("hello"), 0o600))
	current.kcat(t, "-P", "-t", "orders", message)
	equal(t, "kcat", current.consume(t, "orders", "%s"), `[{"n":1} hello]`)
	stored.resume(t, current, openDatabase(t, cfg.DataDir))
}

// wantUnavailable expects status 503 and a response that contains advice.
func wantUnavailable(t *testing.T, n node, route, body, advice string) {
	t.Helper()
	status, doc, err := n.request(t.Context(), route, body)
	if status != http.StatusServiceUnavailable || !strings.Contains(fmt.Sprint(doc), advice) {
		t.Errorf("%s: status %d, %v, %v; want 503 with %q", route, status, doc, err, advice)
	}
}
