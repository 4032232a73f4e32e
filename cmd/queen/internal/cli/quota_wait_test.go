package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/client"
)

// refusingTransport responds with status 429 a number of times, and then with 204.
type refusingTransport struct{ refusals int }

func (r *refusingTransport) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	r.refusals--
	if r.refusals < 0 {
		w.WriteHeader(http.StatusNoContent)
		return w.Result(), nil
	}
	w.Header().Set("Retry-After", "7")
	w.WriteHeader(http.StatusTooManyRequests)
	_, _ = w.WriteString(`{"error":"above the quota","code":"quota_exceeded"}`)
	return w.Result(), nil
}

func TestARequestAboveAQuotaIsRepeatedAfterRetryAfter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		send := func(refusals int) error {
			broker, err := client.New(client.Config{URL: "http://127.0.0.1:1", Transport: &refusingTransport{refusals}})
			if err == nil {
				_, err = withinQuota(ctx, func() ([]byte, error) { return broker.Do(ctx, "POST", "/api/v1/push", nil) })
			}
			return err
		}
		began := time.Now()
		if err := send(2); err != nil || time.Since(began) != 14*time.Second {
			t.Errorf("%v after %v, want success after two pauses of 7s", err, time.Since(began))
		}
		if err := send(100); !client.HasCode(err, "quota_exceeded") {
			t.Errorf("an interrupted wait returned %v", err)
		}
	})
}
