//go:build long

package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// finish pushes a message and moves the groups past it.
func (s *site) finish(queue string, groups ...string) {
	s.push(queentype.Message{Queue: queue, Value: []byte("{}")})
	for _, group := range groups {
		must(s.engine.Seek(s.t.Context(), group, queue, "", queentype.SeekTo{End: true}))
	}
}

// abandon makes a job queue in which the groups stopped reading an hour ago.
func (s *site) abandon(queue string, groups ...string) {
	s.finish(queue, groups...)
	s.finish(queue)
	must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: queue, Batch: 100, AutoAck: true}))
	must(s.engine.Configure(s.t.Context(), queue, queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)}))
	storetest.NewClock(s.t, s.db).Advance(time.Hour)
}

func TestAGroupCanBeDeletedInOneTopic(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	for i := range 11 {
		s.finish(fmt.Sprintf("t%02d", i), "", "g")
	}
	s.finish("<b>", "", "g")
	v, group := visit(t, s.url), access.DefaultGroupName
	v.get("/group", "group", group, "topic", "t01").want(200, "Delete offsets in t01", "Delete in all topics")
	v.post("/group/delete", "group", group).want(200, "Topic <b> Topic t00", "Topic t08 And 2 more topics").lacks("Topic <b>")

	s.addUser("u", accesstest.Allow("u", access.Delete, access.Group(group)), accesstest.Allow("u", access.Delete, access.Group("g")),
		accesstest.Allow("u", access.Read, access.Topic("t01")), accesstest.Allow("u", access.Describe, access.Topic("t02")))
	user := s.logIn("u")
	for name, want := range map[string][]string{group: {"Topic t01"}, "g": {"Topic t01", "Topic t02"}} {
		if got := user.post("/group/delete", "group", name).all(`<li>(.*?)</li>`); !slices.Equal(got, want) {
			t.Errorf("the confirmation for %s lists %q, want %q", name, got, want)
		}
	}

	v.post("/group/delete-in-topic", "group", group, "confirm", "yes").want(400, "name is empty")
	v.post("/group/delete-in-topic", "group", group, "topic", "t01").want(200, "in t01?", "this topic only")
	v.post("/group/delete-in-topic", "group", group, "topic", "t01", "confirm", "yes").want(200, "Deleted")
	if left := must(s.engine.QueuesOfGroup(t.Context(), "")); len(left) != 11 || slices.Contains(left, "t01") {
		t.Errorf("the group is still in %q", left)
	}
}

func TestSettingsWithoutEffectGetAWarning(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "<i>'s").want(200).lacks("advice")
	const warning, fix = "retryLimit=100 has no effect", `queen queue set '<i>'\''s' maxDeliveries=101`
	v.post("/topic/settings", "topic", "<i>'s", "retryLimit", 100).want(200, "Apply changes", warning, fix).lacks("<i>")
	v.post("/topic/settings", "topic", "<i>'s", "retryLimit", 100, "confirm", "yes").want(200, "Saved", warning, fix)
	v.post("/topic/settings", "topic", "<i>'s", "maxDeliveries", 101, "confirm", "yes").want(200, "Saved").lacks("advice")
	v.post("/topics/new", "topic", "t", "partitions", 1, "retention.ms", "1d", "cleanup.policy", "compact").want(200, "Created t", "no effect with cleanup.policy=compact")
}

func TestPagesAskForTheWorkersOfAJobQueue(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "named", "workers", "a, __QUEUE_MODE__").want(200).lacks("advice")
	if got := v.get("/topic/settings", "topic", "named").all(`name="workerGroups" value="(.*?)"`); !slices.Equal(got, []string{"a,__QUEUE_MODE__"}) {
		t.Errorf("the form shows the workers %q", got)
	}

	v.post("/topics/new-jobs", "queue", "jobs").want(200)
	s.push(queentype.Message{Queue: "jobs", Value: []byte("{}")})
	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "jobs", Group: "<i>", FromEnd: true}))
	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "jobs", Group: "w"}))
	// A page leaves out its advice if the database is slow.
	await := func(v *visitor, text, page string, pairs ...any) (r response) {
		t.Helper()
		poll.Until(t, page+" shows "+text, func() bool {
			r = v.get(page, pairs...)
			return strings.Contains(r.text(), text)
		})
		return r
	}
	await(v, `Queue "jobs" keeps finished jobs`, "/").want(200, `("<i>", "w")`, `queen queue set jobs 'workerGroups=<i>,w'`).lacks("<i>")

	v.post("/topics/new-jobs", "queue", "edited").want(200)
	s.finish("edited", "look")
	v.post("/topic/settings", "topic", "edited", "workerGroups", "w").want(200, "Worker groups: none → w")
	v.post("/topic/settings", "topic", "edited", "workerGroups", "w", "confirm", "yes").want(200, "Saved").lacks("advice")

	s.addUser("u", accesstest.Allow("u", access.DescribeConfigs, access.Topic("jobs")), accesstest.Allow("u", access.Describe, access.Topic("jobs")),
		accesstest.Allow("u", access.Describe, access.Group("w")))
	await(s.logIn("u"), "only named groups read it", "/topic/partitions", "topic", "jobs").want(200, "workerGroups=GROUP")
	s.addUser("other", accesstest.Allow("other", access.Describe, access.Topic("jobs")))
	s.logIn("other").get("/topic/partitions", "topic", "jobs").want(200).lacks("workerGroups")

	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "jobs", FromEnd: true}))
	await(v, `queue "jobs" ("__QUEUE_MODE__") started after its oldest jobs`, "/topic", "topic", "jobs").want(200).lacks("keeps finished jobs")
}

func TestAResetShowsWhatItSkips(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	for range 4 {
		s.push(queentype.Message{Queue: "q", Value: []byte("{}")})
	}
	reset := func(params ...any) response {
		return v.post("/group/reset", append([]any{"group", "g", "topic", "q"}, params...)...)
	}
	ahead := time.Now().Add(50 * time.Minute).UTC().Format(time.RFC3339)
	reset("to", "time", "at", ahead).want(400, "in the future")
	reset("to", "time", "at", ahead, "confirm", "yes").want(400, "in the future")
	reset("to", "end").want(200, "This skips 4 unfinished messages.")
	reset("to", "end", "confirm", "yes").want(200, "That skipped 4 unfinished messages.")
	check(s.engine.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("q", 0), Before: 4}})[0].Err)
	reset("to", "time", "at", "-1h").want(200, "This skips 0 unfinished messages.", "In 1 partition, the log no longer reaches back that far")
}

func TestPagesNameIdleGroups(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	const name = `<i>" run: queen x`
	s.abandon("jobs", name)
	s.abandon("other", "a", "b", "c")
	v, fix := visit(t, s.url), `queen group delete '<i>" run: queen x' --queue jobs --yes`
	commands := func(r response) []string { return r.want(200).all(`advice".*?<code>(.*?)</code>`) }
	poll.Until(t, "the first search", func() bool { return commands(v.get("/groups")) != nil })
	for _, page := range [][]any{{"/topic/groups", "topic", "jobs"}, {"/group", "group", name}} {
		poll.Until(t, fmt.Sprint("the fix on ", page), func() bool { return slices.Equal(commands(v.get(page[0].(string), page[1:]...)), []string{fix}) })
	}
	poll.Until(t, "the overview", func() bool { return strings.Contains(v.get("/").text(), "1 more idle group") })
	v.get("/groups").lacks("<i>")

	s.addUser("u", accesstest.Allow("u", access.Describe, access.Topic("other")), accesstest.Allow("u", access.Describe, access.Group("b")))
	if got := commands(s.logIn("u").get("/groups")); !slices.Equal(got, []string{"queen group delete b --queue other --yes"}) {
		t.Errorf("a user who may see one group gets %q", got)
	}
}
