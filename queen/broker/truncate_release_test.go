//go:build release

package broker

import (
	"context"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A test framework truncates all tables between its tests, while the broker runs.
func TestARunningBrokerServesAgainAfterTruncateAndMigrate(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	_, exec := openStore(t, cfg)
	b := start(t, cfg)
	push(t, b, "a")
	exec(`DO $$ BEGIN
		LOOP
			BEGIN
				SET LOCAL lock_timeout = '100ms';  -- its order of locks is not the broker's
				EXECUTE (SELECT 'TRUNCATE ' || string_agg(tablename, ', ') || ' RESTART IDENTITY' FROM pg_tables WHERE schemaname = current_schema());
				RETURN;
			EXCEPTION WHEN lock_not_available THEN
			END;
		END LOOP;
	END $$`)
	try := func() queentype.Pushed {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return b.Engine().Push(ctx, []queentype.Message{{Queue: "orders", ID: []byte("a"), Value: []byte(`1`)}})[0]
	}
	poll.Until(t, "the log says what to do", func() bool { return try().Err != nil && strings.Contains(log.String(), "run queen migrate") })
	check(t, store.Migrate(t.Context(), store.Config{URL: cfg.DatabaseURL, Schema: cfg.DatabaseSchema, InitializeEmptySchema: true}))
	poll.Until(t, "a push succeeds", func() bool { return try().Err == nil })
	consume(t, b, "1").Close()
}
