//go:build long

package console

import (
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPagesExplainTheNameOfTheDefaultGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addJobs("q", "p", "failing", "dead", "waiting")
	s.work("q", "", queentype.AckFailed, "timeout", 1)
	s.work("q", "", queentype.AckDead, "declined", 1)
	v := visit(t, s.url)
	const name, label = access.DefaultGroupName, "default group (__QUEUE_MODE__)"
	explained := func(page string, request func(string, ...any) response) {
		var text string
		poll.Until(t, page+" names the group", func() bool {
			pairs := []any{"topic", "q", "group", name, "id", "failing", "state", "retrying"}
			if page == "/group/reset" {
				pairs = append(pairs, "to", "oldest")
			}
			text = request(page, pairs...).text()
			return strings.Contains(text, name)
		})
		if strings.Count(text, name) != strings.Count(text, label) {
			t.Errorf("%s has the bare name: %s", page, text)
		}
	}
	for _, page := range []string{"/", "/groups", "/group", "/topic", "/topic/groups", "/topic/jobs", "/topic/job", "/topic/dead-letters"} {
		explained(page, v.get)
	}
	for _, action := range []string{"/group/reset", "/group/delete-in-topic", "/topic/cancel-jobs", "/group/pause"} {
		explained(action, v.post)
	}
	v.get("/groups", "q", "default").want(200, label)
}
