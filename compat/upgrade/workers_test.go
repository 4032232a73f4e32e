//go:build release

package upgrade

import (
	"slices"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// Release 0.7.0 took the workers of a queue from the groups that read it.
func TestUpgradedQueueGoesOnDeletingItsWorkersJobs(t *testing.T) {
	t.Parallel()
	r := releases[slices.IndexFunc(releases, func(r release) bool { return r.name == "0.7.0" })]
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url, Args: r.args(t)}
	old := start(t, r.binary, cfg)
	finish := func(n node, id string) {
		n.push(t, "mail", id)
		n.ack(t, at(n.pop(t, "mail", "mailers"), 0), "completed")
		poll.Until(t, "the deletion of "+id, func() bool { return db.column(t, `SELECT count(*)::text FROM log_segments`)[0] == "0" })
	}
	old.call(t, "POST /api/v1/configure", `{"queue":"mail","preset":"jobs"}`)
	finish(old, "a")

	check(t, old.Stop(timeout))

	current := start(t, currentBinary, cfg)
	equal(t, "workerGroups", at(current.call(t, "GET /api/v1/resources/queues/mail", ""), "options", "workerGroups"), "[mailers]")
	finish(current, "b")
	wantNoSQLErrors(t, current)
}
