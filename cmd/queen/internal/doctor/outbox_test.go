package doctor

import (
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOutboxCheckFindsOldAndFailedMessages(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	for _, step := range []struct {
		wait              time.Duration
		sql, status, text string
	}{
		{0, `SELECT push('q', '1')`, statusOK, "pending messages: 1"},
		{time.Hour, ``, statusWarn, "start a broker"},
		{0, `INSERT INTO outbox_rejected VALUES (1, now(), now(), 'too large', 'q')`, statusWarn, "failed messages: 1"},
	} {
		storetest.NewClock(t, db).Advance(step.wait)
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
