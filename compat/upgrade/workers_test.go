//go:build long

package upgrade

import (
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

func TestUpgradedQueueGoesOnDeletingItsWorkersJobs(t *testing.T) {
	t.Parallel()
	r := previousRelease
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url, Args: r.args(t)}
	old := start(t, r.binary, cfg)
	finish := func(n node, id string) {
		n.push(t, "mail", id)
		n.ack(t, at(n.pop(t, "mail", "mailers"), 0), "completed")
		poll.Until(t, "the deletion of "+id, func() bool { return db.column(t, `SELECT count(*)::text FROM log_segments`)[0] == "0" })
	}
	options := func(n node) []any {
		got := at(n.call(t, "GET /api/v1/resources/queues/mail", ""), "options")
		return []any{at(got, "workerGroups"), at(got, "retentionGroups")}
	}
	old.call(t, "POST /api/v1/configure", `{"queue":"mail","preset":"jobs"}`)
	finish(old, "a")

	current := start(t, currentBinary, cfg)
	old.migratedAt = len(old.Log())
	equal(t, "workerGroups and retentionGroups", options(current), "[[mailers] []]")
	finish(old, "b")
	old.call(t, "POST /api/v1/configure", `{"queue":"mail","preset":"jobs"}`) // as an application does when it starts
	equal(t, "the same at the released broker", options(old), "[[mailers] []]")
	check(t, old.Stop(timeout))
	finish(current, "c")
	wantNoSQLErrors(t, old, current)
}
