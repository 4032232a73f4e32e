package console

import (
	"strings"

	"queenmq/queen/queentype"
)

// confirm sends the form of a question.
func (v *visitor) confirm(question response, action string) response {
	v.t.Helper()
	var pairs []any
	for _, field := range question.all(`<input type="hidden" name="(.*?" value=".*?)">`) {
		name, value, _ := strings.Cut(field, `" value="`)
		pairs = append(pairs, name, value)
	}
	return v.post(action, pairs...)
}

func bulkOfJobs(s *site, v *visitor) {
	fail := func(id, reason string) {
		s.addJobs("bulk", id, id)
		s.work("bulk", "", queentype.AckFailed, reason, 1)
	}
	fail("a", "<b>timeout</b>")
	fail("b", "declined")
	list := v.get("/topic/jobs", "topic", "bulk", "error", "<b>time", "from", "-1h").want(200, "Retrying 1", "Cancel all matching")
	list.lacks("declined")
	question := v.act(list, "/topic/cancel-jobs").want(200, "Cancel 1 retrying job of bulk?", "Error contains: <b>time", "Failed from: 20")
	question.lacks("<b>time")
	fail("c", "<b>timeout</b>") // while the question is open
	v.confirm(question, "/topic/cancel-jobs").want(200, "Canceled 1 retrying job.", "Retrying 1")
	v.get("/topic/job", "topic", "bulk", "id", "c").want(200, "State retrying")

	v.get("/topic/jobs", "topic", "bulk", "from", "yesterday").want(400, "from must be a time", "Clear").lacks("cancel-jobs")
	v.get("/topic/jobs", "topic", "bulk", "partition", "typo").want(400, "typo", "Clear").lacks("cancel-jobs")
	v.post("/topic/cancel-jobs", "topic", "bulk", "group", groupName(""), "state", "retrying", "to", "01/02/2100", "confirm", "yes").want(400, "YYYY-MM-DD")
	v.get("/topic/jobs", "topic", "bulk").want(200, "Retrying 2")

	s.addJobs("bulk", "acme", "d", "e", "f")
	s.work("bulk", "", queentype.AckDead, "declined", 1)
	tenant := v.get("/topic/jobs", "topic", "bulk", "partition", "acme").want(200, "All states")
	v.confirm(v.act(tenant, "/topic/retry-jobs").want(200, "Retry 1 job of bulk?", "By state: 1 dead"), "/topic/retry-jobs").want(200, "Retried 1 job.")
	question = v.act(tenant, "/topic/cancel-jobs").want(200, "Cancel 3 jobs of bulk?", "By state: 2 waiting, 1 retrying")
	v.confirm(question, "/topic/cancel-jobs").want(200, "Canceled 3 jobs.")
}

func bulkOfDeadLetters(s *site, v *visitor) {
	kill := func(id, reason string) {
		s.addJobs("letters", id, id)
		s.work("letters", "", queentype.AckDead, reason, 1)
	}
	kill("a", "declined")
	kill("b", "timeout")
	list := v.get("/topic/dead-letters", "topic", "letters", "error", "declined").want(200, "1 matching dead letter")
	question := v.act(list, "/topic/purge", "all", "yes").want(200, "Purge 1 dead letter of letters?")
	kill("c", "declined")
	v.confirm(question, "/topic/purge").want(200, "Purged 1 dead letter.", "1 matching dead letter")
	v.get("/topic/dead-letters", "topic", "letters").want(200, "2 dead letters")
}
