//go:build long

package console

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestPagesShowWhyASinkWaits(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.finish("other")
	s.push(queentype.Message{Queue: "t", Partition: "p", Value: []byte("{}")})
	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "t", Group: "g"}))
	wait := store.SinkWait{Reason: "the field <b>secret</b> has no column", Partition: new("p"), Offset: new(int64(0))}
	if err := s.engine.ReportSink(t.Context(), &store.SinkReport{Topic: "t", Group: "g", Instance: uuid.New(), Waits: []store.SinkWait{wait}}); err != nil {
		t.Fatal(err)
	}
	v := visit(t, s.url)
	v.get("/").want(200, "has waited for", wait.Reason).lacks("<b>secret")
	v.get("/topic", "topic", "t").want(200, "has waited for", wait.Reason).lacks("<b>secret")
	v.get("/topic", "topic", "other").want(200).lacks("secret")
	v.get("/topic/job", "topic", "t", "group", "g", "partition", "p", "offset", "0").want(200, "Last error "+wait.Reason)

	s.addUser("u", accesstest.Allow("u", access.Describe, access.Topic("t")), accesstest.Allow("u", access.Describe, access.Group("g")))
	s.logIn("u").get("/topic/partitions", "topic", "t").want(200, "has waited for").lacks("secret")
}
