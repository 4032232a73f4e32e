package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
)

// Clock lets a test control the clock by which appends evaluate dedup windows. All other SQL
// functions keep the server's clock.
type Clock struct {
	t    testing.TB
	pool *pgxpool.Pool
}

// NewClock installs a Clock in the schema of db. It follows the server's clock until Put or Stop.
func NewClock(t testing.TB, db *store.DB) *Clock {
	t.Helper()
	c := &Clock{t, Pool(t, db)}
	c.exec(`CREATE TABLE the_clock (ahead interval, stopped timestamptz)`)
	c.exec(`INSERT INTO the_clock VALUES ('0', NULL)`)
	c.exec(`CREATE FUNCTION clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE AS
	        'SELECT COALESCE(stopped, pg_catalog.clock_timestamp() + ahead) FROM the_clock'`)
	c.exec(`DO $$ BEGIN EXECUTE (
	          SELECT string_agg(format('ALTER FUNCTION %s SET search_path = %I, pg_catalog, pg_temp', p.oid::regprocedure, current_schema()), ';')
	            FROM pg_proc p WHERE p.pronamespace = current_schema()::regnamespace AND p.proname ~ '^append(_fast|_one)?_[0-9a-f]{8}$'); END $$`)
	return c
}

// Put makes the clock run ahead of the server's by d, which may be negative.
func (c *Clock) Put(d time.Duration) {
	c.t.Helper()
	c.exec(`UPDATE the_clock SET ahead = $1, stopped = NULL`, d)
}

// Stop freezes the clock at the given time.
func (c *Clock) Stop(at time.Time) {
	c.t.Helper()
	c.exec(`UPDATE the_clock SET stopped = $1`, at)
}

func (c *Clock) exec(sql string, args ...any) {
	c.t.Helper()
	if _, err := c.pool.Exec(context.Background(), sql, args...); err != nil {
		c.t.Fatal(err)
	}
}
