package kafkaprops

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl"
)

// loginWith returns a mechanism that gets its tokens from handler, and the count of its requests.
func loginWith(t *testing.T, settings string, handler http.HandlerFunc) (sasl.Mechanism, *atomic.Int32) {
	t.Helper()
	var requests atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler(w, r)
	}))
	t.Cleanup(endpoint.Close)
	cfg, err := load(t, oauthLogin+endpointKey+"="+endpoint.URL+"/token?key=s3cret\n"+
		"sasl.oauthbearer.client.id=app\nsasl.oauthbearer.client.secret=s3cret+/=\n"+settings)
	if err != nil {
		t.Fatal(err)
	}
	return cfg.SASL, &requests
}

func TestClientCredentialsAreSentAsKafkaClientsSendThem(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"sasl.oauthbearer.scope=a b":             "app s3cret+/= grant_type=client_credentials&scope=a+b",
		"sasl.oauthbearer.header.urlencode=true": "app s3cret%2B%2F%3D grant_type=client_credentials",
	} {
		login, _ := loginWith(t, settings, func(w http.ResponseWriter, r *http.Request) {
			id, secret, _ := r.BasicAuth()
			_ = r.ParseForm()
			w.Header().Set("Content-Type", "text/plain")
			fmt.Fprintf(w, `{"access_token":"%s %s %s"}`, id, secret, r.PostForm.Encode())
		})
		if _, first, err := login.Authenticate(t.Context(), ""); err != nil || !strings.Contains(string(first), "Bearer "+want+"\x01") {
			t.Errorf("%s: sends %q, %v; want the token %q", settings, first, err, want)
		}
	}
}

func TestTokenIsReusedUntilItExpires(t *testing.T) {
	t.Parallel()
	for expiry, want := range map[string]int32{``: 1, `,"expires_in":"300"`: 1, `,"expires_in":-1`: 2} {
		login, requests := loginWith(t, "", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"access_token":"t"%s}`, expiry)
		})
		for range 2 {
			if _, _, err := login.Authenticate(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
		}
		if got := requests.Load(); got != want {
			t.Errorf("%q: %d requests for two logins, want %d", expiry, got, want)
		}
	}
}

func TestTokenErrorsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	respond := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
	}
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another server got the request") }))
	defer other.Close()
	for _, c := range []struct {
		handler http.HandlerFunc
		want    string
	}{
		{respond(401, `{"error":"invalid_client","error_description":"s3cret"}`), "status 401 and invalid_client"},
		{respond(400, `{"error":"s3cret"}`), "status 400 and no access_token"},
		{respond(500, `s3cret`), "status 500 and no access_token"},
		{respond(200, `{"access_token":"t","expires_in":"s3cret"}`), "malformed"},
		{respond(200, `{"access_token":"`+strings.Repeat("t", 1<<20)+`"}`), "incomplete"},
		{http.RedirectHandler(other.URL+"?key=s3cret", http.StatusTemporaryRedirect).ServeHTTP, "redirects to " + other.URL},
		{func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "EOF"},
	} {
		login, requests := loginWith(t, "", c.handler)
		_, _, err := login.Authenticate(t.Context(), "")
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret") || requests.Load() != 1 {
			t.Errorf("got %.200v after %d requests, want %q and no secret after one", err, requests.Load(), c.want)
		}
	}
}
