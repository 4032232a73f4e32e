package httpapi

import (
	"context"
	"net/http"
	"testing"

	"queenmq/queen/queentype"
)

// standbyDown is an engine whose synchronous standby does not respond.
type standbyDown struct{ localEngine }

func (standbyDown) AwaitStandby(context.Context) error { return queentype.ErrOutcomeUnknown }

func TestDeadLetterIsNotReportedGoneWithoutTheStandby(t *testing.T) {
	t.Parallel()
	s := serverOn(standbyDown{openEngine(t)}, Config{})
	for _, c := range []struct {
		method, path, body string
		want               int
	}{
		{"POST", "push", `{"items":[{"queue":"q","transactionId":"a","payload":1}]}`, http.StatusCreated},
		{"DELETE", "messages/1/a", "", http.StatusServiceUnavailable},
		{"DELETE", "messages/1/absent", "", http.StatusServiceUnavailable},
		{"POST", "messages/1/a/retry", "", http.StatusServiceUnavailable},
		{"GET", "messages/1/a", "", http.StatusOK},
	} {
		if w := do(s, c.method, "/api/v1/"+c.path, c.body); w.Code != c.want {
			t.Errorf("%s %s: %d %s, want %d", c.method, c.path, w.Code, w.Body, c.want)
		}
	}
}
