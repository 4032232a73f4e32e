package console

import (
	"slices"
	"strings"
	"testing"

	"queenmq/queen"
	"queenmq/store/storetest"
)

func TestReplayOverANewerValueMustBeForced(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	s := newSite(t, db)
	v := visit(t, s.url)
	s.push(queen.Message{Queue: "q", Key: []byte("k"), Value: []byte("old")})
	s.reject("q", "g", "card declined", 1)
	s.push(queen.Message{Queue: "q", Key: []byte("k"), Value: []byte("new")})
	if _, err := storetest.Pool(t, db).Exec(t.Context(), "UPDATE queues SET cleanup_compact = true"); err != nil {
		t.Fatal(err)
	}
	v.post("/topic/replay", "topic", "q", "all", "yes", "confirm", "yes").want(400, "newer record", "Force over newer values")
	v.post("/topic/replay", "topic", "q", "all", "yes", "force", "on").want(200, "overwrite newer values")
	v.post("/topic/replay", "topic", "q", "all", "yes", "force", "on", "confirm", "yes").want(200, "Replayed 1")
}

func TestJobQueueIsCreatedAndReplaysToItsGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "q").want(200, "Created the job queue q", "until consumed", "Retry backoff")
	v.post("/topics/new-jobs", "queue", "q").want(409)
	v.post("/topic/settings", "topic", "q", "retryBackoff", "1,5").want(400, "Retry backoff must be a number")
	v.post("/topic/settings", "topic", "q", "retryBackoff", "1.5").want(200, "Retry backoff: 2 → 1.5")
	s.push(queen.Message{Queue: "q", Value: []byte("job")})
	s.reject("q", "g", "card declined", 1)
	if page := v.get("/topic/dead-letters", "topic", "q"); !strings.Contains(page.html, `name="toGroup" type="checkbox" checked`) {
		t.Error("the replay to one group is not preselected")
	}
	v.post("/topic/replay", "topic", "q", "all", "yes", "toGroup", "on").want(200, "only to the group that failed it")
	v.post("/topic/replay", "topic", "q", "all", "yes", "toGroup", "on", "confirm", "yes").want(200, "Replayed 1")
	got, err := s.engine.Pop(t.Context(), queen.PopRequest{Queue: "q", Group: "g"})
	if err != nil || len(got) != 1 || got[0].Messages[0].Offset != 0 {
		t.Errorf("popped %+v, %v; want the original message", got, err)
	}
}

//tier:gate
func TestReplaySaysHowManyRemainAndAPurgeUndoesIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "q").want(200)
	s.push(slices.Repeat([]queen.Message{{Queue: "q", Value: []byte("job")}}, replayMax+3)...)
	s.reject("q", "g", "card declined", replayMax+3)
	v.post("/topic/replay", "topic", "q", "all", "yes", "toGroup", "on", "confirm", "yes").want(200, "Replayed 500 dead letters, with 3 remaining.")
	v.post("/topic/purge-messages", "topic", "q", "confirm", "q").want(200, "Purged")
	v.get("/topic/dead-letters", "topic", "q").want(200, "503 dead letters")
}
