package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
)

// addJobs pushes to an unordered queue, in which a failed job waits for an hour.
func (s *site) addJobs(queue, partition string, ids ...string) {
	must(s.engine.Configure(s.t.Context(), queue, queentype.OptionsPatch{Merge: true, Order: new(queentype.OrderNone), RetryDelayMs: new(time.Hour.Milliseconds())}))
	var messages []queentype.Message
	for _, id := range ids {
		messages = append(messages, queentype.Message{Queue: queue, Partition: partition, ID: []byte(id), Value: []byte(`{"customer":7}`)})
	}
	s.push(messages...)
}

// work pops n jobs of one partition, and acks them with a status.
func (s *site) work(queue, group string, status queentype.AckStatus, reason string, n int) {
	batch := must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: queue, Group: group, Batch: n, Wait: time.Minute}))[0]
	var acks []queentype.Ack
	for _, m := range batch.Messages {
		acks = append(acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: group, Status: status, Reason: reason})
	}
	for _, acked := range s.engine.Ack(s.t.Context(), acks) {
		check(acked.Err)
	}
}

// act submits the first form or button of a page whose URL starts with action.
func (v *visitor) act(page response, action string, pairs ...any) response {
	v.t.Helper()
	targets := page.all(`action="` + link(action) + `\?(.*?)"`)
	if len(targets) == 0 {
		v.t.Fatalf("%s does not offer %s: %.1500s", page.url, action, page.text())
	}
	for name, values := range must(url.ParseQuery(targets[0])) {
		pairs = append(pairs, name, values[0])
	}
	return v.post(action, pairs...)
}

// follow opens the first link of a page with a text.
func (v *visitor) follow(page response, text string) response {
	v.t.Helper()
	targets := page.all(`href="([^"]*)"[^>]*>` + text + `</a>`)
	if len(targets) == 0 {
		v.t.Fatalf("%s has no link %q: %.1500s", page.url, text, page.text())
	}
	return v.do("GET", targets[0], "")
}

func jobStatesAndActions(s *site, v *visitor) {
	s.addJobs("q", "eu", "done", "failing", "rejected", "busy", "next", "last")
	jobs := func() response { return v.get("/topic/jobs", "topic", "q") }
	job := func(id string) response { return v.get("/topic/job", "topic", "q", "id", id) }
	jobs().want(200, "default group", "Waiting 6 Running 0 Retrying 0 Dead 0", "No group reads this topic yet", "Next run done eu 0 In its turn")
	v.act(job("last"), "/topic/cancel-job").want(200, "This creates the group")
	s.work("q", "", queentype.AckCompleted, "", 1)
	s.work("q", "", queentype.AckFailed, "tax service is down", 1)
	s.work("q", "", queentype.AckDead, "no such customer", 1)
	must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: "q", Lease: time.Hour}))

	main := v.get("/topic", "topic", "q").want(200, "2 waiting 1 running 1 retrying 1 dead", "failing tax service is down eu 1")
	jobs().want(200, "Waiting 2 Running 1 Retrying 1 Dead 1", "Next run failing tax service is down eu 1", "Lease ends busy eu 1",
		"Waiting Cancel all Id and last error Partition Attempts Next run next eu 0 In its turn Cancel job last eu 0")
	job("done").want(200, "State finished").lacks("formaction")
	job("next").want(200, "State waiting", `"customer": 7`, "Cancel job").lacks("Run now")
	job("busy").want(200, "State running", "Lease ends").lacks("Run now")
	job("absent").want(404, "has no job", "Look up")
	job("").want(400, "enter an id")
	v.get("/topic/job", "topic", "q", "idHex", "zz").want(400, "damaged")
	v.follow(main, "View job").want(200, "Job last").lacks(`name="offset" value="5"`)
	v.follow(v.get("/find", "topic", "q", "id", "failing"), "View job").want(200, "State retrying Attempts 1 Failures 1 Last failed", "Next run", "Last error tax service is down")

	v.act(main, "/topic/retry-job").want(200, "The job failing is due now.", "Start from", "Due now").lacks("Run now")
	v.act(main, "/topic/cancel-job").want(200, "Cancel the job failing?", "Keep job")
	job("failing").want(200, "State retrying")
	v.act(jobs(), "/topic/cancel-job", "confirm", "yes").want(200, "Canceled the job failing.", "Retrying 0")
	v.act(main, "/topic/cancel-job", "confirm", "yes").want(409, "had already finished", "State finished")
	v.act(main, "/topic/retry-job").want(409, "push it with a new id")
	v.act(job("busy"), "/topic/cancel-job").want(200, "The job is running")
	v.act(job("busy"), "/topic/cancel-job", "confirm", "yes").want(200, "State finished")

	dead := v.follow(v.get("/topic/dead-letters", "topic", "q"), "View job").want(200, "State dead", "no such customer")
	dead.lacks("Cancel job")
	v.act(dead, "/topic/retry-job").want(200, "Replay the job rejected?", "only to this group")
	v.act(dead, "/topic/retry-job", "confirm", "yes").want(200, "Replayed the job rejected.", "State retrying")

	v.get("/topic/settings", "topic", "q").want(200, "Lease limit maxLeased", "across all its workers. 0 is unlimited.")
	v.post("/topic/settings", "topic", "q", "maxLeased", "-1").want(400, "maxLeased")
	v.post("/topic/settings", "topic", "q", "maxLeased", "5").want(200, "Lease limit: 0 → 5")
}

func jobResult(s *site, v *visitor) {
	s.addJobs("returning", "", "a")
	batch := must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: "returning", Wait: time.Minute}))[0]
	v.get("/topic/job", "topic", "returning", "id", "a").want(200, "State running").lacks("<h4>Result")
	check(s.engine.Ack(s.t.Context(), []queentype.Ack{{
		TransactionID: []byte("a"), PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Status: queentype.AckCompleted, Result: []byte(`{"html":"<b>bold</b>"}`),
	}})[0].Err)
	v.get("/topic/job", "topic", "returning", "id", "a").want(200, "State finished", `Result { "html": "<b>bold</b>" }`)
}

func jobsOfAnOrderedGroup(s *site, v *visitor) {
	s.push(queentype.Message{Queue: "ordered", ID: []byte("old"), Value: []byte("1")})
	s.reject("ordered", "g", "declined", 1)
	dead := v.get("/topic/job", "topic", "ordered", "id", "old").want(200, "State dead")
	v.act(dead, "/topic/retry-job").want(200, "only to this group")
	v.act(dead, "/topic/retry-job", "confirm", "yes").want(200, "State retrying", "Offset 0 of")
}

func jobPermissions(s *site, _ *visitor) {
	s.addJobs("shared", "eu", "a", "b")
	for _, group := range []string{"", "team", "secret"} {
		s.work("shared", group, queentype.AckFailed, "error of "+groupName(group), 1)
		s.work("shared", group, queentype.AckDead, "", 1)
	}
	must(s.engine.PauseGroup(s.t.Context(), "secret", "shared", true))
	read := func(user string, resource access.Resource) access.ACL {
		return accesstest.Allow(user, access.Read, resource)
	}
	deny := read("outsider", access.Group(access.DefaultGroupName))
	deny.Permission = access.Deny
	s.addUser("viewer", read("viewer", access.Topic("shared")), read("viewer", access.DefaultGroupOf("shared")))
	s.addUser("member", read("member", access.Topic("shared")), read("member", access.Group("team")))
	s.addUser("outsider", read("outsider", access.Topic("shared")), deny)

	viewer, member, outsider := s.logIn("viewer"), s.logIn("member"), s.logIn("outsider")
	for _, page := range []string{"/topic", "/topic/jobs", "/topic/job"} {
		seen := viewer.get(page, "topic", "shared", "id", "a").want(200, "error of __QUEUE_MODE__")
		for _, hidden := range []string{"team", "secret", "aused", "/group/pause"} {
			seen.lacks(hidden)
		}
		outsider.get(page, "topic", "shared", "id", "a").want(200).lacks("error of")
	}
	outsider.get("/topic/jobs", "topic", "shared").want(200, "No group that you may read")
	viewer.get("/group", "topic", "shared", "group", access.DefaultGroupName).want(200, "View jobs").lacks("Pause group")
	for _, action := range []string{"/topic/retry-job", "/topic/cancel-job", "/group/pause", "/group/resume"} {
		outsider.post(action, "topic", "shared", "group", access.DefaultGroupName, "id", "a", "confirm", "yes").want(403)
		member.post(action, "topic", "shared", "group", "secret", "id", "a", "confirm", "yes").want(403).lacks("error of")
	}
	viewer.post("/group/pause", "topic", "shared", "group", access.DefaultGroupName).want(403)
	viewer.post("/topic/cancel-job", "topic", "shared", "group", access.DefaultGroupName, "id", "a", "confirm", "yes").want(200, "Canceled the job a.")
	member.get("/topic/jobs", "topic", "shared", "group", "team").want(200, "Pause group", "Run now", "Cancel job").lacks("secret")
	member.get("/topic/job", "topic", "shared", "group", "team", "id", "b").want(200, "State dead").lacks("Replay")
	member.post("/topic/retry-job", "topic", "shared", "group", "team", "id", "b").want(403, "write permission")
}

func awkwardJobs(s *site, v *visitor) {
	const markup = `"'><img src=x>&#?`
	s.addJobs("text", markup, markup, "\x00\xff\r\n", "twin")
	s.work("text", markup, queentype.AckFailed, markup+"\x01\x1b[31m\u202e\n"+strings.Repeat("long ", 200)+"end", 2)
	for _, page := range []string{"/topic", "/topic/jobs", "/topic/job"} {
		seen := v.get(page, "topic", "text", "id", markup).want(200, markup+`\x01\x1b[31m\u202e long`)
		seen.lacks("<img src=x")
		if whole := strings.Contains(seen.text(), "long end"); whole != (page == "/topic/job") {
			s.t.Errorf("%s shows the whole error: %t", page, whole)
		}
	}
	binary := v.follow(v.get("/topic/jobs", "topic", "text"), "0x00ff0d0a")
	v.act(binary, "/topic/cancel-job").want(200).lacks("<img src=x")
	v.act(binary, "/topic/cancel-job", "confirm", "yes").want(200, "Canceled the job 0x00ff0d0a.", "State finished")

	s.addJobs("text", "us", "twin")
	choice := v.get("/topic/job", "topic", "text", "id", "twin").want(400, "Choose the partition")
	v.follow(choice, "us").want(200, "Offset 0 of partition us")
}

func jobPaging(s *site, v *visitor) {
	var ids []string
	for i := range 2*pageSize + 4 {
		ids = append(ids, fmt.Sprint("job-", i))
	}
	s.addJobs("many", "eu", ids...)
	s.work("many", "", queentype.AckFailed, "down", pageSize+2)
	must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: "many", Batch: pageSize + 2, Lease: time.Hour}))
	listed := func(page response, want ...[]string) {
		s.t.Helper()
		if got := page.all(`>(job-\d+)</a>`); !slices.Equal(got, slices.Concat(want...)) {
			s.t.Errorf("%s lists %q", page.url, got)
		}
	}
	listed(v.get("/topic", "topic", "many").want(200, "52 retrying"), ids[:failingShown])
	page := v.get("/topic/jobs", "topic", "many")
	listed(page, ids[:50], ids[52:102])
	page = v.follow(page, "Next")
	listed(page, ids[50:52], ids[52:102])
	page = v.follow(page, "Next").want(200, "Waiting 0 Running 52 Retrying 52")
	listed(page, ids[50:52], ids[102:])
	page = v.act(page, "/topic/cancel-job", "confirm", "yes")
	listed(page, ids[51:52], ids[102:])
	listed(v.follow(page, "First"), ids[:50], ids[102:])
	v.get("/topic/jobs", "topic", "many", "retrying", "x").want(400, "cursor")
}

func waitingJobPaging(s *site, v *visitor) {
	const markup = `"'><img src=x>&#?`
	var ids []string
	for i := range pageSize {
		ids = append(ids, fmt.Sprint("job-", i))
	}
	s.addJobs("backlog", markup, append(ids, "unwanted", markup)...)
	page := v.get("/topic/jobs", "topic", "backlog")
	if got := page.all(`>(job-\d+)</a>`); !slices.Equal(got, ids) {
		s.t.Errorf("the first page lists %q", got)
	}
	page = v.follow(page, "Next").want(200, "Waiting 52", "Next run unwanted", markup+" "+markup+" 0")
	page.lacks("<img src=x")
	page = v.act(page, "/topic/cancel-job", "confirm", "yes").want(200, "Canceled the job unwanted.", "Next run "+markup)
	v.follow(page, "First").want(200, "Next run job-0")
}

func jobGroupChoice(s *site, v *visitor) {
	s.addTopic("events", 1)
	s.push(queentype.Message{Queue: "events", ID: []byte("a"), Value: []byte("1")})
	kafka := must(kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr().String())))
	defer kafka.Close()
	check(kadm.NewClient(kafka).CommitAllOffsets(s.t.Context(), "analytics", kadm.OffsetsList{{Topic: "events", LeaderEpoch: -1}}.Offsets()))
	v.get("/topic", "topic", "events").want(200).lacks(`aria-label="Jobs"`)
	v.get("/topic/jobs", "topic", "events").want(200, "is a Kafka consumer group", "Waiting 1").lacks("Pause group")
	v.get("/topic/job", "topic", "events", "id", "a").want(200, "State waiting").lacks("Cancel job")
	v.get("/group", "group", "analytics", "topic", "events").want(200).lacks("Pause group")
	v.post("/group/pause", "group", "analytics", "topic", "events").want(409, "Kafka consumer group")
	v.get("/topic/jobs", "topic", "events", "group", "absent").want(404, "does not read")

	selected := func(want string) {
		s.t.Helper()
		if got := v.get("/topic/jobs", "topic", "events").all(`value="([^"]*)" selected`); !slices.Equal(got, []string{want}) {
			s.t.Errorf("selected %q, want %s", got, want)
		}
	}
	s.work("events", "workers", queentype.AckFailed, "down", 1)
	selected("workers")
	for i := range groupsChecked {
		s.work("events", fmt.Sprint("idle-", i), queentype.AckCompleted, "", 1)
	}
	s.work("events", "", queentype.AckCompleted, "", 1)
	selected(access.DefaultGroupName)
	must(s.engine.PauseGroup(s.t.Context(), "idle-9", "events", true))
	v.get("/topic", "topic", "events").want(200, "Jobs of workers 0 waiting 0 running 1 retrying", "Not shown: 10 groups, 1 paused")
}

func TestCappedJobCountsSaySo(t *testing.T) {
	t.Parallel()
	n := newJobCounts("q", "", queentype.JobPage{Total: 10_000, TotalCapped: true}, queentype.JobPage{})
	n.setRunning(queentype.JobPage{Total: 5}, &queentype.Count{Groups: []queentype.GroupLag{{Pending: 30_005}}})
	if got := []string{n.Waiting, n.Running, n.Retrying}; !slices.Equal(got, []string{"≤ 20,000", "5", "10,000+"}) {
		t.Errorf("got %q", got)
	}
}

func heldJobs(s *site, v *visitor) {
	must(s.engine.Configure(s.t.Context(), "keys", queentype.OptionsPatch{Order: new(queentype.OrderKey), HoldFailed: new(true), RetryLimit: new(0)}))
	for _, id := range []string{"created", "paid", "shipped"} {
		s.push(queentype.Message{Queue: "keys", ID: []byte(id), Key: []byte("<i>7"), Value: []byte("1")})
	}
	s.work("keys", "", queentype.AckFailed, "<b>no customer</b>", 3)
	v.get("/topic/job-summary", "topic", "keys").want(200, "1 held", "<b>no customer</b>")
	v.get("/topic/jobs", "topic", "keys").want(200, "Waiting 2 Running 0 Retrying 0 Held 1 Dead 0", "<b>no customer</b>")
	v.get("/topic/groups", "topic", "keys").want(200, "ordered by key")
	held := v.follow(v.get("/topic/job", "topic", "keys", "id", "paid").want(200, "It waits for a job that is held"), "created").want(200, "State held")
	v.act(held.want(200, "with the key <i>7"), "/topic/retry-job").want(200, "is due now", "State retrying")

	holdAgain := func() response {
		s.work("keys", "", queentype.AckFailed, "down", 3)
		return v.get("/topic/jobs", "topic", "keys").want(200, "Held 1", "Key <i>7")
	}
	v.act(holdAgain(), "/topic/retry-jobs", "confirm", "yes").want(200, "Retried 1 held job.", "Retrying 1")
	question := v.act(holdAgain(), "/topic/cancel-jobs").want(200, "Cancel 1 held job of keys?")
	v.confirm(question, "/topic/cancel-jobs").want(200, "Canceled 1 held job.", "Waiting 2")
}
