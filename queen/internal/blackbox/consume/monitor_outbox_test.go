//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestMetricsShowTheOutboxBacklog(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	conn, err := storetest.Pool(t, db).Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	_, err = conn.Exec(t.Context(), `BEGIN;
		SELECT push('q', '1'), push('q', '2');
		INSERT INTO outbox_rejected VALUES (9, now(), now(), 'too large', 'q');
		COMMIT AND CHAIN;
		SELECT FROM outbox_pending FOR UPDATE -- keeps the rows pending`)
	if err != nil {
		t.Fatal(err)
	}
	storetest.NewClock(t, db).Advance(time.Hour)
	got, _ := scrape(t, db, -1, func(e *enginetest.Broker) { _, _ = e.OutboxBacklog(t.Context()) })
	got.want(t, samples{"queen_outbox_pending_messages": 2, "queen_outbox_failed_messages": 1, "queen_outbox_published_total": 0})
	if age := got["queen_outbox_oldest_pending_seconds"]; age < 3600 || age > 7200 {
		t.Errorf("the oldest message is %v s old, want about an hour", age)
	}
}
