package httpapi

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"queenmq/queen/queentype"
)

// lingering is an engine that keeps a push's messages after the request ends, as the real engine
// does until they are stored.
type lingering struct {
	localEngine
	kept []queentype.Message
}

func (e *lingering) Push(ctx context.Context, msgs []queentype.Message) []queentype.Pushed {
	if ctx.Err() == nil {
		return e.localEngine.Push(ctx, msgs)
	}
	e.kept = msgs
	return slices.Repeat([]queentype.Pushed{{Status: queentype.Failed, Err: queentype.ErrOutcomeUnknown}}, len(msgs))
}

// If a push outlives its request, later requests must not overwrite its messages.
func TestMemoryOfPushIsNotUsedWhileItIsRead(t *testing.T) {
	e := &lingering{localEngine: openEngine(t)}
	s := serverOn(e, Config{})
	body := func(id string) string {
		return fmt.Sprintf(`{"items":[{"queue":"orders","transactionId":%q,"payload":%q}]}`, id, strings.Repeat(id, 10))
	}
	push := func(ctx context.Context, id string) int {
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", "/api/v1/push", strings.NewReader(body(id))))
		return w.Code
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for i := range 10 {
		if code := push(t.Context(), fmt.Sprintf("before-%02d", i)); code != 201 {
			t.Fatal(code)
		}
	}
	if code := push(gone, "lingering"); code != 503 {
		t.Fatal(code)
	}
	for i := range 10 {
		if code := push(t.Context(), fmt.Sprintf("after-%03d", i)); code != 201 {
			t.Fatal(code)
		}
	}
	if m := e.kept[0]; string(m.ID) != "lingering" || string(m.Value) != `"`+strings.Repeat("lingering", 10)+`"` {
		t.Errorf("the message became %q: %q", m.ID, m.Value)
	}
}
