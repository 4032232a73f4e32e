package httpapi

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"queenmq/compat/testkit/inprocess"
	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// describe renders a requirement for the manual.
func (r requirement) describe() string {
	var parts []string
	if r.action != 0 {
		parts = append(parts, r.action.String())
	}
	if r.inHandler != "" {
		parts = append(parts, r.inHandler)
	}
	return cmp.Or(strings.Join(parts, "; "), "no login")
}

// secured is a server with a real engine and access service.
type secured struct {
	*Server
	t      *testing.T
	db     *store.DB
	issuer *accesstest.Issuer
}

func newSecured(t *testing.T) *secured {
	t.Helper()
	e := openEngine(t)
	s := &secured{t: t, db: e.db, issuer: accesstest.NewIssuer(t)}
	service := accesstest.Open(t, access.Config{DB: s.db, VerifyToken: s.issuer.Verifier(t).Verify})
	s.Server = serverOn(e.Engine, withKafka(t, e.Engine, Config{Access: service}))
	return s
}

func (s *secured) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// bearer returns an Authorization header with permissions of the form OPERATION:TYPE[:NAME].
func (s *secured) bearer(permissions ...string) string {
	s.t.Helper()
	var acls []access.ACL
	for _, permission := range permissions {
		parts := strings.Split(permission+":"+access.ClusterName, ":")
		a := access.ACL{Pattern: access.Literal, Name: parts[2], Principal: "Role:" + permission, Host: "*", Permission: access.Allow}
		s.must(errors.Join(a.Operation.UnmarshalText([]byte(parts[0])), a.Kind.UnmarshalText([]byte(parts[1]))))
		acls = append(acls, a)
	}
	s.must(s.cfg.Access.CreateACLs(s.t.Context(), nil, acls))
	return "Bearer " + s.issuer.Token(s.t, "ann", map[string]any{"roles": permissions})
}

// splitRequest parses "METHOD PATH BODY". A relative path is below /api/v1.
func splitRequest(request string) (method, target, body string) {
	method, rest, _ := strings.Cut(request, " ")
	target, body, _ = strings.Cut(rest, " ")
	if !strings.HasPrefix(target, "/") {
		target = "/api/v1/" + target
	}
	return method, target, body
}

// send makes a request on an open listener and checks its status. 200 stands for any success.
func (s *secured) send(authorization, request string, status int) string {
	s.t.Helper()
	method, target, body := splitRequest(request)
	w := do(s.Server, method, target, body, "Authorization", authorization)
	if w.Code != status && (status != 200 || w.Code >= 300) {
		s.t.Errorf("%s: status %d, want %d: %.300s", request, w.Code, status, w.Body)
	}
	return w.Body.String()
}

// expect is send for a response that must contain some texts.
func (s *secured) expect(authorization, request string, status int, want ...string) string {
	s.t.Helper()
	got := s.send(authorization, request, status)
	for _, w := range want {
		if !strings.Contains(got, w) {
			s.t.Fatalf("%.300s: %s, want %s", request, got, w)
		}
	}
	return got
}

// seed creates the queues common, hidden and last, which the groups g and hidden lag behind in.
func (s *secured) seed() {
	for _, queue := range []string{"common", "hidden", "last"} {
		s.send("", `POST configure {"queue":"`+queue+`","namespace":"shared","task":"`+queue+`"}`, 200)
		s.send("", `POST push {"items":[{"queue":"`+queue+`","payload":1},{"queue":"`+queue+`","payload":2}]}`, 200)
		for _, group := range []string{"g", "hidden"} {
			s.send("", "POST pop/queue/"+queue+"?batch=1&autoAck=true&consumerGroup="+group, 200)
		}
	}
}

func TestSubscriptionNeedsReadOnEveryQueueOfTheGroup(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST configure {"queue":"hidden"}`, 200)
	client := s.bearer("read:group:*", "read:topic:other")
	for _, group := range []string{"g", noGroup} {
		s.send("", "POST pop/queue/hidden?wait=false&consumerGroup="+group, 200)
		request := "POST consumer-groups/" + group + `/subscription {"subscriptionTimestamp":"2020-01-01T00:00:00Z"}`
		if got := s.send(client, request, 403); strings.Contains(got, "hidden") {
			t.Errorf("the refusal reveals a queue: %s", got)
		}
		s.send(s.bearer("read:group:*", "read:topic:hidden"), request, 200)
	}
}

func TestWriteDoesNotRecreateAQueueDeletedByAnotherBroker(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	engine := inprocess.Engine(t, queen.Config{DB: s.db, Log: s.log, Broker: queentype.BrokerConfig{ID: -1}})
	other := &secured{t: t, Server: New(Config{Logger: s.log, Access: s.cfg.Access}, engine, engine)}
	const push = `POST push {"items":[{"queue":"q","payload":1}]}`
	client := s.bearer("write:topic:q")
	s.send("", push, 200)
	other.send(client, push, 200)
	s.send("", "DELETE resources/queues/q", 200)
	other.send(client, push, 403)
	s.send("", "GET resources/queues/q", 404)
}
