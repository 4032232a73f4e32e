package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"queenmq/compat/testkit/inprocess"
	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/httpauth"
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

//tier:gate
func TestEveryRouteEnforcesItsPermissions(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	cases, err := os.ReadFile("testdata/permissions.txt")
	s.must(err)
	covered := map[*route]bool{}
	var popped struct{ PartitionID, LeaseID string }
	for line := range strings.Lines(string(cases)) {
		needed, request, isCase := strings.Cut(strings.TrimSpace(line), " | ")
		if !isCase || strings.HasPrefix(line, "#") {
			continue
		}
		request = strings.NewReplacer("$partition", popped.PartitionID, "$lease", popped.LeaseID).Replace(request)
		method, target, body := splitRequest(request)
		r, w := httptest.NewRequestWithContext(httpauth.RequireLogin(t.Context()), method, target, strings.NewReader(body)), httptest.NewRecorder()
		row, _, _ := match(method, r.URL.EscapedPath())
		covered[row] = true
		s.Handler().ServeHTTP(w, r)
		if want := map[bool]int{true: 200, false: 401}[needed == "public"]; w.Code != want {
			t.Errorf("%s without login: status %d, want %d", request, w.Code, want)
		}
		if needed == "public" {
			continue
		}
		needed, selecting, _ := strings.Cut(strings.TrimPrefix(needed, "login"), "+")
		permissions := strings.Fields(needed + selecting)
		for i, missing := range strings.Fields(needed) {
			refusal := s.send(s.bearer(slices.Concat(permissions[:i], permissions[i+1:])...), request, 403)
			if op, _, _ := strings.Cut(missing, ":"); !strings.Contains(refusal, "needs the "+op+" permission") {
				t.Errorf("%s without %s: %.300s", request, missing, refusal)
			}
		}
		response := s.send(s.bearer(permissions...), request, 200)
		if strings.Contains(response, `"hidden"`) || strings.Contains(response, `"forbidden"`) {
			t.Errorf("%s with %s: %.300s", request, needed, response)
		}
		if popped.LeaseID == "" && strings.Contains(target, "/pop/") {
			s.must(json.Unmarshal([]byte(response), &popped))
		}
	}
	for i, r := range routes {
		if r.needs == (requirement{}) || !covered[&routes[i]] {
			t.Errorf("%s %s must set needs in the route table and have a case in testdata/permissions.txt", r.method, r.path)
		}
	}
}

//tier:gate
func TestPartialPermissionsGivePartialResults(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	client := s.bearer("read:topic:common", "read:topic:last", "write:topic:last", "read:group:g", "read:group:__QUEUE_MODE__")
	for _, request := range []string{
		"GET resources/queues", "GET resources/partitions", "GET resources/tasks", "GET consumer-groups", "GET consumer-groups/g",
		"GET consumer-groups/g?limit=1", "GET consumer-groups/lagging?minLagSeconds=0", "POST pop?namespace=shared&partitions=9",
	} {
		if got := s.send(client, request, 200); strings.Contains(got, "hidden") || !strings.Contains(got, `"common"`) || !strings.Contains(got, `"last"`) {
			t.Errorf("%s should name common and last only: %s", request, got)
		}
	}
	var pushed struct {
		Items []struct{ Status, Code string }
	}
	s.must(json.Unmarshal([]byte(s.send(client, `POST push {"items":[{"queue":"hidden","payload":3},{"queue":"last","payload":3}]}`, 422)), &pushed))
	if items := pushed.Items; items[0].Code != "forbidden" || items[1].Status != "queued" {
		t.Errorf("push results: %+v", items)
	}
	var popped struct {
		PartitionID string
		Messages    []any
	}
	s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/hidden", 200)), &popped))
	if len(popped.Messages) != 2 {
		t.Errorf("the hidden queue has %d messages, want its 2 untouched", len(popped.Messages))
	}
	if got := s.send(client, "GET messages/"+popped.PartitionID+"/a", 403); strings.Contains(got, "hidden") {
		t.Errorf("a partition id reveals its queue: %s", got)
	}
	s.send(client, "GET resources/queues/absent", 403) // the same as for a queue that exists
}

//tier:gate
func TestADeniedExtensionNamesNeitherGroupNorQueue(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	var popped struct{ LeaseID string }
	s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/hidden?consumerGroup=hidden", 200)), &popped))
	for permission, want := range map[string]string{"read:topic:hidden": "on the group of this lease", "read:group:*": "on the queue of partition"} {
		got := s.send(s.bearer(permission), "POST lease/"+popped.LeaseID+"/extend", 403)
		if strings.Contains(got, "hidden") || !strings.Contains(got, want) {
			t.Errorf("with %s: got %s, want %q and no name", permission, got, want)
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
