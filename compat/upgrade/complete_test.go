//go:build release

package upgrade

import (
	"fmt"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

func TestJobsCompleteInSQLBesideAReleasedBroker(t *testing.T) {
	t.Parallel()
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url}
	old := start(t, previousRelease.binary, cfg)
	db.exec(t, `CREATE ROLE shop; SELECT grant_push('shop', 'q')`)
	start(t, currentBinary, cfg)
	equal(t, "grants", db.column(t, `SELECT grantee || ':' || queue_prefix FROM push_grants() UNION ALL SELECT grantee::text FROM complete_grants()`), "[shop:q]")
	db.exec(t, `SET ROLE shop; SELECT push('q', '1', 'a'); RESET ROLE`)
	const group = "POST /api/v1/consumer-groups/g/queues/q/"
	complete := func() any {
		m := at(old.pop(t, "q", "g"), 0)
		db.complete(t, m)
		return m
	}
	generation := func() []string { return db.column(t, `SELECT generation::text FROM job_generations`) }

	equal(t, "ack", at(old.ack(t, complete(), "completed"), "success"), "true")
	old.call(t, "POST /api/v1/configure", `{"queue":"q","mode":"merge","options":{"order":"none"}}`)
	old.call(t, group+"convert", `{}`)
	equal(t, "after the conversion", fmt.Sprint(db.column(t, `SELECT kind FROM subscriptions`), generation()), "[unordered] []")
	old.call(t, group+"seek", `{"partition":"Default","offset":0}`)
	complete()
	equal(t, "after the seek", generation(), "[1]")

	check(t, old.Kill())
	poll.Until(t, "the job is finished", func() bool { return fmt.Sprint(db.column(t, `SELECT lag::text FROM consumer_lag`)) == "[0]" })
}
