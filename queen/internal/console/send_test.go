package console

import (
	"slices"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestSendPointsOutStraySpaces(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.push(enginetest.Msg("t", "Default", "first", "1"))
	form := []any{"topic", "t", "format", "text", "value", "typed text"}
	for field, label := range map[string]string{"partition": "partition", "key": "key", "id": "transaction id"} {
		v.post("/topic/send", append(form, field, "Default ")...).want(400, label+` "Default " begins or ends with a space`, "typed text", "Keep the spaces")
	}
	v.get("/topic", "topic", "t").want(200, "1 partition ").lacks("typed text")
	v.post("/topic/send", append(form, "partition", "Default ", "spaces", "keep")...).want(200, `Stored at offset 0 of partition Default\x20.`, `Default\x20 0 `)
}

func TestTheNoticeAfterSendLinksToTheMessage(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.push(enginetest.Msg("t", "a.b", "first", "1"), enginetest.Msg("t", "other", "second", "1"))
	for _, notice := range []string{"Stored at offset 1 of partition a.b.", "The original is at offset 1 of partition a.b."} {
		page := v.post("/topic/send", "topic", "t", "partition", "a.b", "id", "x", "key", 7, "format", "text").want(200, notice)
		links := page.all(`href="([^"]+)">View the message`)
		if len(links) != 1 || !slices.Equal(v.do("GET", links[0], "").all(`<dt>Transaction id</dt><dd>([^<]*)`), []string{"x"}) {
			t.Errorf("the links %q do not lead to the message", links)
		}
	}
}
