//go:build long

package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The work is done at one broker, and the pages come from another.
func TestEveryBrokerShowsTheStateOfJobs(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	s := newSite(t, db)
	s.addTopic("__consumer_offsets", 1)
	traceback := "Traceback (most recent call last):\r\n" + strings.Repeat("  File \"é.py\", line 7\r\n", 300) + "KeyError: <b>\x1b\r\n\n"
	s.addJobs("mail", "eu", "<i>first", "second", "third")
	s.work("mail", "senders", queentype.AckFailed, traceback, 2)
	s.work("mail", "senders", queentype.AckDead, traceback, 1)
	must(storetest.Pool(t, db).Exec(t.Context(), `UPDATE log_segments SET created_at = created_at - interval '49 hours'`))
	must(s.engine.Configure(t.Context(), "orders", queentype.OptionsPatch{HoldFailed: new(true), RetryLimit: new(0)}))
	s.push(queentype.Message{Queue: "orders", Value: []byte("1")})
	for i := range overviewRows {
		s.work("orders", fmt.Sprint("stuck-", i), queentype.AckFailed, "no customer", 1)
	}
	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "orders", Group: "busy", Lease: time.Hour}))
	must(s.engine.Seek(t.Context(), "unused", "orders", "", queentype.SeekTo{End: true}))
	s.addUser("viewer", accesstest.Allow("viewer", access.Describe, access.Cluster()),
		accesstest.Allow("viewer", access.Describe, access.Topic("mail")), accesstest.Allow("viewer", access.Describe, access.Group("senders")))

	other := newSite(t, storetest.Open(t, db))
	v := visit(t, other.url)
	overview := v.get("/").want(200, "Topics 2 Partitions 2", "Failing jobs 7", "Most failures stuck-0 orders 1 1 0 1", "Not shown: 1 group", "senders mail 2 2d 1h")
	v.follow(overview, "stuck-0").want(200, "no customer")
	other.logIn("viewer").get("/").want(200, "Most failures senders mail 2 0 0 1").lacks("stuck-")
	v.do("GET", "/api/v1/status", "").want(200, `"queues":2,"partitions":2`, `"failingJobs":7,"heldJobs":5`)

	v.get("/groups").want(200, "busy HTTP, working", "senders HTTP, no leases", "stuck-0 HTTP, no leases", "2 2d 1h")
	v.get("/group", "group", "busy").want(200, "State HTTP, working", "Leases 1").lacks("Members")
	v.get("/group", "group", "unused").want(200, "Members 0").lacks("HTTP, ")
	v.get("/group", "group", "senders").want(200, "2 2d 1h")

	for _, page := range []string{"/topic", "/topic/jobs", "/topic/dead-letters"} {
		v.get(page, "topic", "mail").want(200, `Traceback (most recent call last): … KeyError: <b>\x1b`)
	}
	v.get("/topic", "topic", "mail").want(200, "Offset Id Key", "eu 0 <i>first –")
}

func TestTheStorageLimitNamesOnlyTopicsThatTheUserMaySee(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	// Without the rules, the site's broker would replace the report, or lift the limit.
	must(storetest.Pool(t, db).Exec(t.Context(), `
		INSERT INTO storage_limit (max_bytes, broker, measured_at, report)
		VALUES (1 << 30, gen_random_uuid(), now(), '{"maxBytes": 1073741824, "largest": [{"queue": "secret"}, {"queue": "<i>mail"}, {"queue": ""}]}');
		CREATE RULE keep_report AS ON UPDATE TO storage_limit DO INSTEAD NOTHING;
		CREATE RULE keep_limit AS ON DELETE TO storage_limit DO INSTEAD NOTHING`))
	s := newSite(t, db)
	s.addUser("viewer", accesstest.Allow("viewer", access.Describe, access.Cluster()), accesstest.Allow("viewer", access.Describe, access.Topic("<i>mail")))
	visit(t, s.url).get("/").want(200, "Storage limit", "secret", "<i>mail", "Key-value store")
	viewer := s.logIn("viewer")
	viewer.get("/").want(200, "Storage limit", "<i>mail").lacks("secret")
}
