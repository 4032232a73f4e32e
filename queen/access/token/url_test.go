package token

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLogOmitsTheCredentialsOfTheURL(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	for _, transport := range []http.RoundTripper{server.Client().Transport, &http.Transport{}} { // the second distrusts the server
		v := &Verifier{remote: true, cfg: Config{
			Keys: "https://SECRET:SECRET@" + server.Listener.Addr().String() + "/keys?k=SECRET", Transport: transport, Log: slog.New(slog.DiscardHandler),
		}}
		if err := v.reload(t.Context()); err == nil || strings.Contains(err.Error(), "SECRET") || !strings.Contains(err.Error(), server.URL+"/keys") {
			t.Errorf("got %v, want the URL without credentials", err)
		}
	}
	if misreadURL("https://idp.example/jwk/robot@example.com") {
		t.Error("an @ in the path was taken for a password's")
	}
}
