//go:build release

package broker

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func TestAnIdleBrokerCancelsNoQueryOnAStandby(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "max_standby_streaming_delay = 0", "autovacuum = off")
	standby := server.Standby(t, "reports")
	cfg := testConfig(t)
	cfg.DatabaseURL, cfg.DatabaseSchema = server.URL, "queen"
	start(t, cfg)
	connect := func(url string) *pgx.Conn {
		conn, err := pgx.Connect(t.Context(), url)
		check(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return conn
	}
	read := func(conn *pgx.Conn, sql string) (n int64) {
		check(t, conn.QueryRow(t.Context(), sql).Scan(&n))
		return n
	}
	primary := connect(server.URL)
	vacuum := func() {
		_, err := primary.Exec(t.Context(), `VACUUM`)
		check(t, err)
		end := read(primary, `SELECT (pg_current_wal_lsn() - '0/0')::bigint`)
		poll.Until(t, "the standby has replayed the vacuum", func() bool {
			return read(primary, `SELECT COALESCE(max(replay_lsn - '0/0'), 0)::bigint FROM pg_stat_replication`) >= end
		})
	}
	// The rows that the broker's start has changed may still cancel the first queries.
	var err error
	for range 8 {
		vacuum()
		report := connect(standby.URL)
		_, err = report.Exec(t.Context(), `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
		const beats = `SELECT beats FROM queen.current_brokers`
		enough := read(primary, beats) + 12 // more than a period of the storage limit's report
		poll.Until(t, "the broker has sent its heartbeats", func() bool { return read(primary, beats) >= enough })
		vacuum()
		if err == nil {
			_, err = report.Exec(t.Context(), `SELECT 1`)
		}
		if err == nil {
			return
		}
	}
	t.Errorf("each query was canceled: %v", err)
}
