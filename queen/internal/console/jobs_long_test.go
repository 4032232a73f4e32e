//go:build long

package console

import (
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestJobPages(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	for name, test := range map[string]func(*site, *visitor){
		"states and actions": jobStatesAndActions, "ordered group": jobsOfAnOrderedGroup, "permissions": jobPermissions,
		"all that match": bulkOfJobs, "all dead letters that match": bulkOfDeadLetters,
		"held": heldJobs, "awkward text": awkwardJobs, "paging": jobPaging, "waiting": waitingJobPaging, "choice of group": jobGroupChoice,
		"result": jobResult,
	} {
		t.Run(name, func(t *testing.T) {
			sub := *s
			sub.t = t
			test(&sub, visit(t, s.url))
		})
	}
}

// The overview lists only the groups with the highest lag, so this test cannot share a database.
func TestPausedGroupPages(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.addJobs("held", "eu", "a", "b")
	s.work("held", "mailers", queentype.AckFailed, "down", 1)
	running := v.get("/topic/jobs", "topic", "held")
	paused := v.act(running, "/group/pause").want(200, "Paused mailers in held.", "mailers (paused)", "This group is paused in held")
	v.act(running, "/group/pause").want(200, "already paused")
	v.act(paused, "/topic/retry-job").want(200, "Note: the job is due, but its group is paused", "After the pause")
	for _, page := range []string{"/topic", "/topic/groups", "/groups", "/"} {
		poll.Until(t, "the mark on "+page, func() bool { return strings.Contains(v.get(page, "topic", "held").text(), "mailers Paused") })
	}
	group := v.get("/group", "group", "mailers").want(200, "This group is paused in held")
	group = v.act(group, "/group/resume").want(200, "Resumed mailers in held.", "Partitions of held")
	group.lacks("is paused")
	v.act(group, "/group/pause").want(200, "Resume group")
	v.act(v.get("/topic", "topic", "held"), "/group/resume").want(200, "Resumed", "Start from")
}
