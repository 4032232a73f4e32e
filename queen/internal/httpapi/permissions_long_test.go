//go:build long

package httpapi

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"queenmq/queen/internal/httpauth"
)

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
