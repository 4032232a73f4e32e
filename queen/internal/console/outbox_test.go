package console

import (
	"testing"

	"queenmq/store/storetest"
)

func TestOverviewShowsTheOutboxBacklog(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	must(storetest.Pool(t, db).Exec(t.Context(), `INSERT INTO outbox_rejected SELECT generate_series(1, 1200), now(), now(), 'too large', 'q'`))
	s := newSite(t, db)
	must(s.engine.OutboxBacklog(t.Context())) // the page would not wait for a slow machine
	visit(t, s.url).get("").want(200, "Pending messages 0", "Failed messages 1,200", "outbox_failed")
}
