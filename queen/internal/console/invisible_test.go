//go:build long

package console

import (
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestNamesShowTheirInvisibleCharacters(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	const name, shown = "a\u202eb", `a\u202eb`
	s.push(queentype.Message{Queue: name, Partition: name, Value: []byte("1")})
	s.reject(name, name, "esc\x1b"+name, 1)
	must(s.engine.Timers(t.Context(), []queentype.TimerOp{{Queue: name, Key: name, Partition: name, Payload: []byte("1"), Delay: time.Hour}}))
	s.addTopic("t", 1)
	s.begin(name, "t")
	s.join("kafka", "escape\x1b\x01\f\u0085\u200b"+name, "t")
	v := visit(t, s.url)
	poll.Until(t, "the member", func() bool { return strings.Contains(v.get("/group", "group", "kafka").text(), "127.0.0.1") })
	v.get("/group", "group", "kafka").want(200, `escape\x1b\x01\f\u0085\u200b`+shown)
	v.get("/topic/dead-letters", "topic", name).want(200, `esc\x1b`+shown)
	v.get("/transactions").want(200, shown)
	for key := range s.routes {
		params := []any{"topic", name, "group", name, "id", name, "user", name, "timer", name}
		got := response{}
		switch method, path, _ := strings.Cut(key, " "); {
		case method == "POST":
			got = v.post(path, params...)
		case path != "/topic/value":
			got = v.get(path, params...)
		}
		if strings.Contains(got.text(), name) {
			t.Errorf("%s shows the name unescaped", key)
		}
	}

	// Forms keep the exact text, and a confirmation accepts the name as it is shown.
	s.push(queentype.Message{Queue: name, Value: []byte("1")})
	if got := v.post("/topic/send", "topic", name, "key", name, "value", name, "format", "JSON"); len(got.all(`(value="|\n)`+name)) < 2 {
		t.Errorf("the form lost its text: %s", got.html)
	}
	v.post("/topic/delete", "topic", name, "confirm", shown).want(200, "Deleted", shown)
}
