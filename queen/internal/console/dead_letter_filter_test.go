package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func (r response) letters() []string { return r.all(`name="letter" value="(\d+)"`) }

// press submits a bulk button of the dead letter page as a browser would, with more form fields.
func (v *visitor) press(page response, id string, pairs ...any) response {
	v.t.Helper()
	attribute := func(name string) string { return page.all(`id="` + id + `"[^>]* ` + name + `="([^"]*)"`)[0] }
	token := page.all(`name="csrf" value="(\w+)"`)[0]
	_, form, _ := strings.Cut(link("", append(pairs, "csrf", token, attribute("name"), attribute("value"))...), "?")
	return v.do("POST", attribute("formaction"), form)
}

func TestDeadLettersAreFiltered(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.push(queentype.Message{
		Queue: "q", Partition: "eu", ID: []byte("order-a"), Key: []byte("Ann"), Value: []byte(`100% <b>Müller`),
		Headers: []queentype.Header{{Key: "source", Value: []byte("checkout")}},
	})
	s.reject("q", "billing", "card declined", 1)
	s.reject("q", "", "timeout", 1)
	s.push(queentype.Message{Queue: "q", Partition: "us", ID: []byte("order-b"), Value: []byte("Smith")})
	s.reject("q", "billing", "timeout", 1)
	ids := v.get("/topic/dead-letters", "topic", "q").letters()
	for filter, rows := range map[string][]int{
		"group=billing": {0, 2}, "group=" + access.DefaultGroupName: {1}, "group=bill": nil, "partition=us": {2},
		"q=TIMEOUT": {1, 2}, "q=order-b": {2}, "q=ann": {0, 1}, "q=MÜLLER": {0, 1}, "q=checkout": {0, 1}, "q=%25+<b>": {0, 1},
		"q=_": nil, "q=%00": nil, "q=+": {0, 1, 2}, "q=timeout&start=99": {1, 2}, "group=billing&partition=eu&q=timeout": nil,
	} {
		var want []string
		for _, row := range rows {
			want = append(want, ids[row])
		}
		page := v.do("GET", link("/topic/dead-letters", "topic", "q")+"&"+filter, "").want(200)
		page.lacks("% <b>")
		if !slices.Equal(page.letters(), want) {
			t.Errorf("%s lists %v, want %v", filter, page.letters(), want)
		}
	}
	v.get("/topic/dead-letters", "topic", "q", "partition", "mars").want(400, "mars", "Clear").lacks("Nothing matches")

	s.addUser("u", accesstest.Allow("u", access.Read, access.Topic("q")), accesstest.Allow("u", access.Read, access.Group("billing")),
		access.ACL{Principal: "User:u", Host: "*", Operation: access.Read, Permission: access.Deny, Kind: access.Group("").Kind, Name: access.DefaultGroupName, Pattern: access.Literal})
	if got := s.logIn("u").get("/topic/dead-letters", "topic", "q", "q", "timeout").letters(); !slices.Equal(got, ids[2:]) {
		t.Errorf("a user of one group finds %v, want %v", got, ids[2:])
	}

	t.Log("the buttons keep to the filter")
	v.post("/topic/purge", "topic", "q", "q", "timeout", "all", "yes", "confirm", "yes").want(400)
	v.post("/topic/purge", "topic", "q", "q", "timeout", "matching", " ", "confirm", "yes").want(400, "select at least one")
	page := v.get("/topic/dead-letters", "topic", "q", "group", "billing", "partition", "eu").want(200, "Purge all matching")
	v.press(page, "purge-all").want(200, "Purge 1 dead letter of q?", "Group: billing", "Partition: eu")
	v.press(page, "purge-all", "confirm", "yes").want(200, "Purged 1 dead letter", "Nothing matches the filter")
	page = v.get("/topic/dead-letters", "topic", "q", "q", "smith").want(200, "Replay 1 matching")
	s.push(queentype.Message{Queue: "q", Partition: "us", Value: []byte("Smith, too late for the button")})
	s.reject("q", "billing", "timeout", 1)
	v.press(page, "replay-all", "confirm", "yes").want(200, "Replayed 1 dead letter", "too late")
	v.get("/topic/dead-letters", "topic", "q").want(200, "2 dead letters", "Müller")
}

func TestDeadLetterSearchPagesAndContinues(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	var messages []queentype.Message
	for i := range matchesMax + 4 {
		messages = append(messages, queentype.Message{Queue: "q", Value: fmt.Append(nil, "wanted ", i)})
	}
	messages[1].Value, messages[pageSize+5].Value = []byte("other"), []byte("other")
	s.push(messages...)
	batch := must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Batch: len(messages)}))[0]
	var acks []queentype.Ack
	for _, m := range batch.Messages {
		acks = append(acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: "g", Status: queentype.AckDead})
	}
	check(s.engine.Ack(t.Context(), acks)[0].Err)

	first := v.get("/topic/dead-letters", "topic", "q", "q", "wanted").want(200, "Purge 500 matching", "Searched dead letters 1–502 of 504")
	v.do("GET", first.all(`href="([^"]*)" rel="next"`)[0], "").want(200, "51–100 of 500", "wanted 101").lacks(">other<")
	v.do("GET", first.all(`id="continue" href="([^"]*)"`)[0], "").want(200, "2 matching dead letters", "wanted 503", "Search from the start")

	v.get("/topic/dead-letters", "topic", "q", "q", "other", "start", 502).want(200, "left out the first 502 dead letters").lacks("Nothing matches")

	found := must(admin.New(admin.Config{Engine: s.engine}).As(t.Context(), nil).SearchDeadLetters(t.Context(), queentype.DeadQuery{Queue: "q"}, "wanted", nil, 0))
	if len(found.IDs) != 1 || found.Next != 1 {
		t.Errorf("a search without time returned %+v, want only its first dead letter", found)
	}

	v.press(first, "purge-all", "confirm", "yes").want(200, "Purged 500 dead letters", "2 matching dead letters")
	v.get("/topic/dead-letters", "topic", "q").want(200, "4 dead letters")
}
