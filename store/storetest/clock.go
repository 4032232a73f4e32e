package storetest

import (
	"context"
	_ "embed"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
)

//go:embed clock.sql
var clockSQL string

// Clock sets the time that now, statement_timestamp and clock_timestamp return in one database: in Queen's
// functions, statements, defaults and views, and in the test's own SQL. Production code has no part in it.
//
// Brokers stay alive when the time jumps. Their own timers keep the real time, so a waiting request or a
// task notices a jump only when it next asks PostgreSQL.
type Clock struct {
	t    testing.TB
	pool *pgxpool.Pool
}

// clocks maps a clockKey to its *Clock, so that a test may call NewClock for every step without opening more connections.
var clocks sync.Map

type clockKey struct {
	t  testing.TB
	db *store.DB
}

// NewClock returns the clock of db, which must come from [Isolated] or be on a server of the test's own.
// A database's clock follows the server's until a test sets it.
func NewClock(t testing.TB, db *store.DB) *Clock {
	t.Helper()
	if s, err := shared(); err == nil && db.Config().URL == s.URL {
		t.Fatal("a clock would change the time of other tests: open the database with storetest.Isolated")
	}
	key := clockKey{t, db}
	if c, ok := clocks.Load(key); ok {
		return c.(*Clock)
	}
	c := &Clock{t, Pool(t, db)}
	var installed bool
	err := c.pool.QueryRow(context.Background(), `SELECT to_regnamespace('test_clock') IS NOT NULL`).Scan(&installed)
	if err == nil && !installed {
		_, err = c.pool.Exec(context.Background(), clockSQL)
	}
	if err != nil {
		t.Fatalf("install the clock: %v", err)
	}
	clocks.Store(key, c)
	t.Cleanup(func() { clocks.Delete(key) })
	return c
}

// Advance moves the clock by d, which may be negative.
func (c *Clock) Advance(d time.Duration) {
	c.t.Helper()
	c.set(`ahead = ahead + $1::interval, stopped = stopped + $1::interval`, d)
}

// Stop freezes the clock at the given time.
func (c *Clock) Stop(at time.Time) {
	c.t.Helper()
	c.set(`stopped = $1`, at)
}

// set changes the clock, and moves the brokers' heartbeats with it. An update of brokers deletes the rows of
// broker_beats, so it must copy their counts. A broker whose count goes back assumes that the database was restored.
func (c *Clock) set(assignments string, value any) {
	c.t.Helper()
	var b pgx.Batch
	b.Queue(`LOCK brokers IN EXCLUSIVE MODE`)
	b.Queue(`WITH changed AS (UPDATE test_clock.setting SET `+assignments+` RETURNING COALESCE(stopped, test_clock.now() + ahead) - now() AS jump)
	         UPDATE brokers b SET heartbeat_at = latest.heartbeat_at + jump, beats = latest.beats
	           FROM changed, current_brokers latest WHERE latest.id = b.id`, value)
	err := pgx.BeginFunc(context.Background(), c.pool, func(tx pgx.Tx) error { return tx.SendBatch(context.Background(), &b).Close() })
	if err != nil {
		c.t.Fatalf("set the clock: %v", err)
	}
}
