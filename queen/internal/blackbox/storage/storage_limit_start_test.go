//go:build long

package storage_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// startWithHeldSamples fills topic t, and then starts a broker with a limit. It returns once that broker's first sample waits.
func startWithHeldSamples(t *testing.T, batches int) (l limited, release func()) {
	cfg := storetest.IsolatedConfig(t)
	cfg.StatementTimeout = time.Hour // the sample must outlast the test
	db := compacted(t, storetest.OpenConfig(t, cfg))
	l = openLimited(t, db, unlimited)
	enginetest.CreateTopic(t, l.Broker, "t", 1)
	for range batches {
		l.must(produce(t.Context(), l.Broker, "t", 0, 512<<10))
	}
	l.must(l.Close(t.Context()), l.exec(storetest.SQL(`ALTER FUNCTION storage_sample(regclass, integer) RENAME TO real_sample;
		CREATE FUNCTION storage_sample(p_table regclass, p_pages integer)
		RETURNS TABLE (queue text, rows bigint, heap_bytes bigint, toast_bytes bigint) LANGUAGE sql SET lock_timeout = 0 AS $$
			SELECT pg_advisory_xact_lock_shared(1) WHERE p_pages > 1;
			SELECT * FROM real_sample(p_table, p_pages)
		$$`)))
	holder, err := l.sql.Acquire(t.Context())
	l.must(err)
	conn := holder.Hijack()
	release = sync.OnceFunc(func() { _ = conn.Close(context.Background()) })
	t.Cleanup(release)
	l.must(enginetest.ErrorOf(conn.Exec(t.Context(), "SELECT pg_advisory_lock(1)")))

	l = openLimited(t, db, testLimit)
	poll.Until(t, "a sample waits", func() bool {
		return enginetest.Query[bool](t, db, "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'")
	})
	return l, release
}

// Other brokers forward their writes to a broker as soon as it has started.
func TestAStartingBrokerWritesBeforeItHasSampledTheTables(t *testing.T) {
	t.Parallel()
	l, release := startWithHeldSamples(t, 2)
	defer release()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	l.must(produce(ctx, l.Broker, "t", 0, 100<<10))
}

func TestAStartingBrokerAwaitsItsSamplesNearTheLimit(t *testing.T) {
	t.Parallel()
	l, release := startWithHeldSamples(t, 60)
	time.AfterFunc(100*time.Millisecond, release) // the write must be refused whichever comes first
	l.wantRefused("--max-storage", produce(t.Context(), l.Broker, "t", 0, 100<<10))
}
