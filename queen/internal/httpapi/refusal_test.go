//go:build long

package httpapi

import (
	"context"
	"errors"
	"strings"
	"testing"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

// wantUnchanged checks that an action leaves the queues and the dead letters as they were.
func (s *secured) wantUnchanged(name string, action func()) {
	s.t.Helper()
	const state = `SELECT concat_ws(' ', c.catalog_version, ARRAY(SELECT name FROM queues ORDER BY name),
		(SELECT count(*) FROM dead_letters WHERE replay IS NULL)) FROM cluster c`
	before := s.stored(state)
	action()
	if after := s.stored(state); after != before {
		s.t.Errorf("%s changed the catalog version, queues or dead letters from %s to %s", name, before, after)
	}
}

func (s *secured) wantRefused(authorization, request string, status int) (response string) {
	s.t.Helper()
	s.wantUnchanged(request, func() { response = s.send(authorization, request, status) })
	return response
}

func TestARefusalChangesNothing(t *testing.T) {
	t.Parallel()
	s, ctx := newSecured(t), t.Context()
	s.send("", `POST resources/queues/a.b {"partitions":2,"configs":{"queen.dedup.source":"key","queen.dedup.window.seconds":60}}`, 201)
	s.deadLetters("jobs", "g&ordered=false", 1)
	s.send("", `POST consumer-groups/g/queues/jobs/seek {"toStart":true}`, 200)

	const lags = `{"name":"min.compaction.lag.ms","value":"9"},{"name":"max.compaction.lag.ms","value":"1"}`
	for request, status := range map[string]int{
		`POST configure {"queue":"a.b","mode":"merge","options":{"workerGroups":["w"],"dedupWindowSeconds":0}}`:                      400,
		`POST configure {"queue":"new","preset":"jobs","options":{"workerGroups":["w"],"dedupSource":"key","dedupWindowSeconds":0}}`: 400,
		`POST configure {"queue":"a.b","mode":"create","options":{"workerGroups":["w"]}}`:                                            409,
		`POST mirror/topics/a.b {"partitions":1}`:                                                                                    409,
		`POST mirror/topics/a.b {"partitions":2,"configs":[{"name":"cleanup.policy","value":"compact"}]}`:                            409,
		`POST mirror/topics/a_b {"partitions":1}`:                                                                                    400,
		`POST mirror/topics/new {"partitions":1,"configs":[` + lags + `]}`:                                                           409,
		`POST mirror/topics/other {"partitions":1,"validate":true,"configs":[` + lags + `]}`:                                         409,
		`POST mirror/topics/other {"partitions":1,"validate":true}`:                                                                  200,
		`POST dlq/replay {"queue":"jobs","toGroup":true}`:                                                                            200, // the group has yet to finish the message
	} {
		s.wantRefused("", request, status)
	}
	reader := s.bearer("read:topic:jobs")
	s.wantRefused(reader, `POST configure {"queue":"new","options":{"workerGroups":["w"]}}`, 403)
	s.wantRefused(reader, `POST mirror/topics/new {"partitions":1}`, 403)
	s.wantRefused(reader, `POST dlq/replay {"queue":"jobs","toGroup":true}`, 403)

	engine, jobs := s.engine.(*queen.Engine), queentype.TopicOptions()
	jobs.WorkerGroups = []string{"w"}
	s.wantUnchanged("the Go API", func() {
		_, exists := engine.CreateQueue(ctx, queentype.NewQueue{Name: "a.b", Partitions: 1, Options: jobs})
		_, checked := engine.CreateQueue(ctx, queentype.NewQueue{Name: "new", Partitions: 1, Options: jobs, Validate: true})
		_, previewed := engine.Configure(ctx, "new", queentype.OptionsPatch{WorkerGroups: &jobs.WorkerGroups, Validate: true})
		conflict := engine.BeginMirror(ctx, queentype.MirrorSpec{Topic: "jobs", Partitions: 1})
		if !errors.Is(exists, queentype.ErrQueueExists) || checked != nil || previewed != nil || !errors.Is(conflict, queentype.ErrMirrorConflict) {
			t.Errorf("errors: %v, %v, %v, %v", exists, checked, previewed, conflict)
		}
	})
}

func TestAWriteThatRacesWithAMirrorIsAConflict(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	engine := s.engine.(*queen.Engine)
	s.Server = serverOn(writesFirst{engine, t}, withKafka(t, engine, Config{}))
	if got := s.send("", `POST mirror/topics/raced {"partitions":1}`, 409); !strings.Contains(got, "other data") {
		t.Errorf("got %s, want a conflict", got)
	}
}

// writesFirst writes to a topic after all checks of its mirror have passed.
type writesFirst struct {
	localEngine
	t *testing.T
}

func (e writesFirst) BeginMirror(ctx context.Context, s queentype.MirrorSpec) error {
	if err := e.Push(ctx, []queentype.Message{{Queue: s.Topic, Value: []byte("1")}})[0].Err; err != nil {
		e.t.Error(err)
	}
	return e.localEngine.BeginMirror(ctx, s)
}
