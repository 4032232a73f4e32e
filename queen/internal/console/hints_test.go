package console

import (
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAnEmptyListNamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addJobs("q", "p", "dead")
	s.work("q", "billing", queentype.AckDead, "declined", 1)
	s.addUser("reader", accesstest.Allow("reader", access.Read, access.Topic("q")))
	s.addUser("nobody")
	reader, nobody := s.logIn("reader"), s.logIn("nobody")
	reader.get("/topic/dead-letters", "topic", "q").want(200, "No dead letters that you may see", "lack the read permission on their groups").lacks("billing")
	reader.get("/topic/groups", "topic", "q").want(200, "that you may see", "describe permission")
	for _, page := range []string{"/topics", "/topics/mirrors", "/groups", "/dead-letters", "/timers", "/transactions"} {
		nobody.get(page).want(200, "that you may see", "permission on")
		nobody.get(page, "q", "q").want(200, "Nothing matches", "permission on")
		visit(t, s.url).get(page, "q", "absent").want(200, "Nothing matches").lacks("permission on")
	}
}

func TestTextCopiedFromAPageFindsItsRow(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addJobs("q", "p", "dead", "a\xff", "b\u202e", "c ")
	s.work("q", "", queentype.AckDead, "first\nsecond\nlast", 1)
	must(s.engine.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "k\u200b", Payload: []byte("1"), Delay: time.Hour}}))
	v := visit(t, s.url)
	get := func(page string, pairs ...any) response { return v.get(page, append(pairs, "topic", "q")...) }
	get("/topic/dead-letters", "group", "default group (__QUEUE_MODE__)").want(200, "1 matching dead letter")
	get("/topic/dead-letters", "error", "… last").want(200, "1 matching dead letter")
	get("/topic/job", "id", "0x61ff").want(200, "Offset 1 of partition p")
	get("/topic/job", "id", `b\u202e`).want(200, "Offset 2 of partition p")
	get("/topic/job", "id", `c\x20`).want(200, "Offset 3 of partition p")

	for _, c := range []struct{ page, field, text, found string }{
		{"/topic/dead-letters", "group", " default group (__QUEUE_MODE__) ", "1 matching dead letter"},
		{"/topic/dead-letters", "partition", "p ", "1 matching dead letter"},
		{"/topic/jobs", "error", "last ", "Dead 1"},
		{"/topic/job", "id", " dead", "State dead"},
		{"/topic/timer", "timer", `k\u200b `, "Timer due"},
	} {
		v.follow(get(c.page, c.field, c.text), "Search without them").want(200, c.found).lacks("spaces around")
	}
}
