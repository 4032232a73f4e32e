//go:build long

package storetest

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// The clock relies on the planner, so this test reads it wherever Queen's SQL can. All forms are prepared before it exists.
func TestTheClockReachesAllSQLOfOneDatabase(t *testing.T) {
	t.Parallel()
	db := Isolated(t)
	conn, err := Pool(t, db).Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	_, err = conn.Exec(t.Context(), `
		CREATE TABLE defaults (at timestamptz DEFAULT clock_timestamp());
		CREATE VIEW times AS SELECT now() AS at;
		CREATE FUNCTION in_plpgsql() RETURNS timestamptz LANGUAGE plpgsql SET search_path = pg_catalog
		    AS 'DECLARE v CONSTANT timestamptz := clock_timestamp(); BEGIN RETURN v; END';
		CREATE FUNCTION in_sql() RETURNS timestamptz LANGUAGE sql STABLE AS 'SELECT statement_timestamp()'`)
	if err != nil {
		t.Fatal(err)
	}
	want := func(from, to time.Time) {
		t.Helper()
		for _, sql := range []string{
			`SELECT now()`, `SELECT statement_timestamp()`, `SELECT clock_timestamp()`, `SELECT at FROM times`, `SELECT in_plpgsql()`, `SELECT in_sql()`,
			`INSERT INTO defaults DEFAULT VALUES RETURNING at`, `SELECT xact_start FROM pg_stat_activity WHERE pid = pg_backend_pid()`,
		} {
			var got time.Time
			if err := conn.QueryRow(t.Context(), sql).Scan(&got); err != nil || got.Before(from) || got.After(to) {
				t.Errorf("%s: %v, %v; want %v to %v", sql, got, err, from, to)
			}
		}
	}
	const day = 24 * time.Hour
	began := time.Now().Add(-time.Second)
	want(began, began.Add(time.Hour))

	NewClock(t, db).Advance(day)
	clock := NewClock(t, db)
	clock.Advance(day)
	want(began.Add(2*day), began.Add(2*day+time.Hour))

	heartbeat, err := db.ReadClock(t.Context(), []uuid.UUID{})
	if err != nil || heartbeat.Now.After(began.Add(time.Hour)) {
		t.Errorf("a heartbeat reads %+v, %v; want the real time", heartbeat, err)
	}

	var elsewhere time.Time
	err = Pool(t, Isolated(t)).QueryRow(t.Context(), `SELECT now()`).Scan(&elsewhere)
	if err != nil || elsewhere.After(began.Add(time.Hour)) {
		t.Errorf("the time in another database is %v, %v", elsewhere, err)
	}

	at := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	clock.Stop(at)
	want(at, at)
	clock.Advance(-time.Minute)
	want(at.Add(-time.Minute), at.Add(-time.Minute))
}

func TestAJumpOfTheClockKeepsTheBrokersAndTheDatabaseEpoch(t *testing.T) {
	t.Parallel()
	db, instance := Isolated(t), uuid.New()
	id, err := db.Register(t.Context(), store.BrokerRow{Instance: instance, Host: "127.0.0.1", Port: 9092, Version: "test"}, -1, uuid.Nil)
	if err != nil {
		t.Fatal(err)
	}
	clock, epoch := NewClock(t, db), db.Incarnation().Epoch
	for _, jump := range []time.Duration{time.Hour, -2 * time.Hour} {
		clock.Advance(jump)
		var age time.Duration
		if err := Pool(t, db).QueryRow(t.Context(), `SELECT clock_timestamp() - heartbeat_at FROM current_brokers`).Scan(&age); err != nil || age.Abs() > 10*time.Minute {
			t.Errorf("after a jump of %v, the heartbeat is %v old, %v", jump, age, err)
		}
		for range 3 {
			if ok, err := db.Heartbeat(t.Context(), id, instance); !ok || err != nil {
				t.Fatalf("heartbeat: %v, %v", ok, err)
			}
		}
	}
	if got := db.Incarnation().Epoch; got != epoch {
		t.Errorf("the database epoch went from %d to %d", epoch, got)
	}
}
