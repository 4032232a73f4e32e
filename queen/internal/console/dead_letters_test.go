//go:build long

package console

import (
	"slices"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestJobQueueIsCreatedAndReplaysToItsGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "q").want(200, "Created the job queue q", "until consumed", "Retry backoff")
	v.post("/topics/new-jobs", "queue", "q").want(409)
	v.post("/topic/settings", "topic", "q", "retryBackoff", "1,5").want(400, "Retry backoff must be a number")
	v.post("/topic/settings", "topic", "q", "retryBackoff", "1.5").want(200, "Retry backoff: 2 → 1.5")
	s.push(queentype.Message{Queue: "q", Value: []byte("job")})
	s.reject("q", "g", "card declined", 1)
	v.post("/topic/replay", "topic", "q", "all", "yes").want(200, "only to the group that failed it")
	v.post("/topic/replay", "topic", "q", "all", "yes", "confirm", "yes").want(200, "Replayed 1")
	got, err := s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g"})
	if err != nil || len(got) != 1 || got[0].Messages[0].Offset != 0 {
		t.Errorf("popped %+v, %v; want the original message", got, err)
	}
}

func TestReplayTakesAllPagesAndAPurgeUndoesIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.post("/topics/new-jobs", "queue", "q").want(200)
	s.push(slices.Repeat([]queentype.Message{{Queue: "q", Value: []byte("job")}}, queentype.DeadLettersMax+3)...)
	s.reject("q", "g", "card declined", queentype.DeadLettersMax+3)
	v.post("/topic/replay", "topic", "q", "all", "yes", "confirm", "yes").want(200, "Replayed 1,003 dead letters.")
	v.post("/topic/purge-messages", "topic", "q", "confirm", "q").want(200, "Purged")
	v.get("/topic/dead-letters", "topic", "q").want(200, "1,003 dead letters")
}
