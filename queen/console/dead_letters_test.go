package console

import (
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
