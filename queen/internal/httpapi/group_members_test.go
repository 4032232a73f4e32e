//go:build long

package httpapi

import (
	"strings"
	"testing"
)

func TestMembersAreUnavailableWithoutACoordinator(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	wantResponse(t, s, "POST push", `{"items":[{"queue":"q","payload":1}]}`, `"queued"`)
	wantResponse(t, s, "POST consumer-groups/g/queues/q/seek", `{"toEnd":true}`, `"success":true`)
	wantResponse(t, s, "GET consumer-groups/g/members", "", `"state":"Empty"`)
	must(t, e.Resign(t.Context()))
	if w := do(s, "GET", "/api/v1/consumer-groups/g/members", ""); w.Code != 503 || !strings.Contains(w.Body.String(), `"not_coordinator"`) {
		t.Errorf("status %d: %s; want 503 not_coordinator", w.Code, w.Body)
	}
}
