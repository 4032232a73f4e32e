package doctor

import (
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOutboxCheckFindsOldAndFailedMessages(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	for _, step := range []struct{ sql, status, text string }{
		{`SELECT push('q', '1')`, statusOK, "pending messages: 1"},
		{`UPDATE outbox_pending SET pushed_at = now() - interval '1 hour'`, statusWarn, "start a broker"},
		{`INSERT INTO outbox_rejected VALUES (1, now(), now(), 'too large', 'q')`, statusWarn, "failed messages: 1"},
	} {
		if _, err := pool.Exec(t.Context(), step.sql); err != nil {
			t.Fatal(err)
		}
		d, err := store.Diagnose(t.Context(), db.Config())
		if err != nil {
			t.Fatal(err)
		}
		want(t, checkOutbox, &facts{db: d}, step.status, step.text)
	}
}
