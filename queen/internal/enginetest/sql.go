package enginetest

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// Query runs SQL that returns a single value.
func Query[T any](t *testing.T, db *store.DB, sql string, args ...any) (v T) {
	t.Helper()
	pool := storetest.Pool(t, db)
	defer pool.Close() // a test that polls would otherwise take all connections of the server
	if err := pool.QueryRow(t.Context(), storetest.SQL(sql), args...).Scan(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

// OpenNamed opens a database with a unique application name, to identify its backends.
func OpenNamed(t *testing.T) *store.DB {
	t.Helper()
	cfg := storetest.IsolatedConfig(t)
	cfg.Application = "test/" + cfg.Schema
	return storetest.OpenConfig(t, cfg)
}

// UntilBlocked waits until a call of the engine waits for a lock.
func (e *Broker) UntilBlocked(t *testing.T) {
	t.Helper()
	pool := storetest.Pool(t, e.DB)
	poll.Until(t, "a call waits for a lock", func() bool {
		var n int
		if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = 'queen/' || $1 AND wait_event_type = 'Lock'`, e.DB.Config().Application).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n > 0
	})
}

// Calls returns the number of completed store calls.
func (e *Broker) Calls(t *testing.T) uint64 {
	t.Helper()
	r := prometheus.NewRegistry()
	r.MustRegister(e.Writer.FlushSeconds())
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetHistogram().GetSampleCount()
}

// LockSharesSQL must precede a test's change of share_progress, in the same transaction. A broker's sweep
// could otherwise write back the row that it read before the change.
const LockSharesSQL = `SELECT FROM share_partitions ORDER BY partition_id, group_name FOR UPDATE;`
