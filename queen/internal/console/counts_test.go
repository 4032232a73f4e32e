package console

import (
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPagesAreShownWhileCountingIsSlow(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.ReadConns, cfg.AdminConns = 10, 10 // background tasks may wait for the lock too
	db := storetest.OpenConfig(t, cfg)
	s := newSite(t, db, func(c *Console) { c.countWait, c.summaryWait = 10*time.Millisecond, 10*time.Millisecond })
	s.addTopic("orders", 3)
	s.push(queentype.Message{Queue: "orders", Value: []byte("1")})
	s.addJobs("invoices", "eu", "invoice-1")
	s.work("invoices", "", queentype.AckFailed, "tax service is down", 1)
	v := visit(t, s.url)

	lock := must(storetest.Pool(t, db).Begin(t.Context()))
	defer func() { _ = lock.Rollback(t.Context()) }()
	must(lock.Exec(t.Context(), `LOCK TABLE dead_letters`)) // which Usage counts
	v.get("/topics", "sort", "size").want(200, "Still counting", "– 3 – – –", "orders").lacks("Counts are from")
	v.get("/dead-letters").want(200, "Still counting").lacks("No dead letters")
	v.get("/").want(200, "Still counting", "Healthy")
	if retry := v.get("/topic", "topic", "invoices").want(200, "Still counting", "invoice-1").all(`data-retry="(.*?)"`); len(retry) != 1 {
		t.Errorf("the page asks again at %q", retry)
	}
	v.get("/topic/jobs", "topic", "invoices").want(200, "Still counting", "Dead –", "tax service is down")

	check(lock.Rollback(t.Context()))
	poll.Until(t, "the totals", func() bool { return strings.Contains(v.get("/topics").text(), "0 3 1 ") })
	v.get("/topics").want(200).lacks("Still counting")
}
