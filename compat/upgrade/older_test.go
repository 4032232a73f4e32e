//go:build release

package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

func TestOlderReleaseMustStopAndCannotWriteAfterwards(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		if r.name == previousRelease.name {
			t.Skip("it may keep running")
		}
		db := externalDatabase(t)
		cfg := broker.Config{DatabaseURL: db.url, Args: r.args(t)}
		old := start(t, r.binary, cfg)
		stored := storeState(t, r, old, db)
		old.push(t, "frozen", "before")
		leased := at(old.pop(t, "frozen", "g"), 0)
		want := readState(t, old)

		const objects = `SELECT concat_ws(' ', (TABLE schema_version), (SELECT count(*) FROM schema_files), (SELECT count(*) FROM pg_attribute))`
		before := db.column(t, objects)
		refusal := fmt.Sprint(db.migrate(t, currentBinary))
		if !strings.Contains(refusal, fmt.Sprintf("broker 1 at %s runs version %q", old.Kafka, r.name)) || !strings.Contains(refusal, "stop all older brokers") {
			t.Errorf("the migration beside the running broker: %s", refusal)
		}
		equal(t, "the schema after the refusal", db.column(t, objects), fmt.Sprint(before))
		sameState(t, "released broker after the refusal", readState(t, old), want)

		freezeAndMigrate(t, old, db)
		const heartbeats = `SELECT heartbeat_at::text FROM brokers`
		frozenAt := db.column(t, heartbeats)
		resumeWithWrites(t, old, db, map[string]string{
			"POST /api/v1/push":         pushBody("frozen", "after"),
			"POST /api/v1/ack":          ackBody(leased, "completed"),
			"PUT /api/v1/kv/app/frozen": `{"value":1,"forever":true}`,
			"POST /api/v1/timers":       `[{"op":"schedule","queue":"frozen","timerKey":"t","data":1,"delayMs":0}]`,
			"POST /api/v1/configure":    `{"queue":"configured"}`,
		})
		poll.Until(t, "advice in its log", func() bool { return strings.Contains(old.Log(), "upgrade this broker") })
		poll.Until(t, "it to report that it is not ready", func() bool {
			status, _, _ := old.request(t.Context(), "GET /readyz", "")
			return status == http.StatusServiceUnavailable
		})
		if err := db.migrate(t, r.binary); !strings.Contains(fmt.Sprint(err), "schema is newer") {
			t.Errorf("the released binary on the migrated schema: %v, want a refusal", err)
		}
		equal(t, "its last heartbeat", db.column(t, heartbeats), fmt.Sprint(frozenAt))

		current := start(t, currentBinary, cfg)
		sameState(t, "new broker", readState(t, current), want)
		equal(t, "records", current.consume(t, "frozen", "%s"), `["before"]`)
		equal(t, "unfinished jobs", at(current.call(t, "GET /api/v1/resources/queues/frozen/depth?group=g", ""), "pending"), "1")
		equal(t, "keys, timers and queues", db.column(t, `SELECT key FROM kv WHERE key = 'frozen'
			UNION ALL SELECT queue FROM timers WHERE queue = 'frozen' UNION ALL SELECT name FROM queues WHERE name = 'configured'`), "[]")
		check(t, old.Kill()) // the stored state has clients that are connected to it
		stored.resume(t, current, db)
		current.call(t, "POST /registry/subjects/first/versions", `{"schema": "\"int\""}`)
		equal(t, "the first schema leaves the low ids to stored records", db.column(t, `SELECT (id >= 1e8)::text FROM registry_schemas`)[0], "true")
		wantNoSQLErrors(t, current)
	})
}

// freezeAndMigrate migrates beside a frozen broker. It ends the sessions that have stopped within a transaction or
// a large result, because the migration waits for their locks.
func freezeAndMigrate(t *testing.T, old node, db database) {
	t.Helper()
	check(t, old.Signal(syscall.SIGSTOP))
	frozenAt := db.column(t, `SELECT now()::text`)[0]
	migrated := make(chan error, 1)
	go func() { migrated <- db.migrate(t, currentBinary) }()
	poll.Until(t, "the migration", func() bool {
		db.exec(t, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database()
			AND backend_start < '`+frozenAt+`' AND xact_start IS NOT NULL AND wait_event_type = 'Client'`)
		return len(migrated) > 0
	})
	check(t, <-migrated)
}

// resumeWithWrites resumes a frozen broker, and expects a retriable error for each request. A lock keeps the broker from
// reading that it is outdated, so it uses the connections that it has.
func resumeWithWrites(t *testing.T, old node, db database, requests map[string]string) {
	t.Helper()
	db.exec(t, `BEGIN; LOCK TABLE schema_version`)
	var sent sync.WaitGroup
	for route, body := range requests {
		sent.Go(func() {
			status, doc, err := old.request(t.Context(), route, body)
			if status != http.StatusServiceUnavailable && at(doc, 0, "success") != false {
				t.Errorf("%s at the resumed broker: status %d, %v, %v", route, status, doc, err)
			}
		})
	}
	check(t, old.Signal(syscall.SIGCONT))
	sent.Wait()
	db.exec(t, `ROLLBACK`)
}
