//go:build release

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/logs"
)

// refusingServer quotes the path of each request in an error, as a broker quotes names.
func refusingServer(t *testing.T) (address string) {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]string{"error": fmt.Sprintf("invalid name %q", r.URL.Path)})
	}))
	server.Config.ReadHeaderTimeout = time.Second // a PostgreSQL client waits for a response
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// wantNoSecret runs a command line whose passwords are made of the word SECRET and punctuation.
func wantNoSecret(ctx context.Context, t *testing.T, want string, args ...string) {
	t.Helper()
	var out bytes.Buffer
	log := &logs.Buffer{}
	run(ctx, args, strings.NewReader(""), &out, log)
	if got := out.String() + log.String(); strings.Contains(strings.ToUpper(strings.ReplaceAll(got, "AWS_SECRET_ACCESS_KEY", "")), "SECRET") || !strings.Contains(got, want) {
		t.Errorf("queen %q: want %q and no password, got %s", args, want, got)
	}
}

func TestMalformedURLsNameTheFixWithoutThePassword(t *testing.T) {
	address, dir := refusingServer(t), openTempDir(t)
	f := func(want string, args ...string) {
		t.Helper()
		wantNoSecret(t.Context(), t, want, args...)
	}
	// Where a password is misread, the user and the start of the password are this server's address.
	for _, login := range []string{"app:SECRET%SECRET", "app:SECRET%", "app:SECRET/SECRET", address + "/SECRET", "app:SECRET@" + address + "/SECRET"} {
		rest := login + "@" + address
		f("%25", "doctor", "--database-url=postgres://"+rest+"/db?sslmode=disable")
		f("%25", "queue", "list", "--url=http://"+rest)
		f("--object-store", "restore", "-", "--data-dir", dir, "--object-store=s3://"+rest+"/x?key=SECRET")
		f("--object-store", "restore", "-", "--data-dir", dir, "--object-store=s3://bucket?endpoint=http://"+rest)
		f("%25", "serve", "--data-dir", dir, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0", "--jwt-issuer=i", "--jwt-audience=a", "--jwt-keys=https://"+rest)
	}
	database := "postgres://app:SECRET@" + address + "/db"
	f("malformed connection string", "migrate", "--database-url=host="+dir+" password=SECRET SECRET")
	f("must be HOST:PORT", "status", "--url", database)
	f("takes one URL", "status", "--url=http://app:SECRET@"+address+", http://app:SECRET@"+address)
	f("must be HOST:PORT", "status", "--url=app:SECRET@"+address)
	closing := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer closing.Close()
	f("no response from "+closing.URL, "status", "--url=http://app:SECRET!@"+closing.Listener.Addr().String())
	f("belongs in --database-url", "doctor", "--data-dir", database)
	f("needs its flag", "migrate", database)
	f("not UTF-8", "migrate", "--database-url=postgres://app:SECRET\xe4SECRET@"+address)
	config := filepath.Join(dir, "queen.yaml")
	for text, want := range map[string]string{"data-dir: " + database: "line 1", database + ": x": "line 1", database: "line 1", "url: " + database: "--url"} {
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(text, "url") {
			f(want, "status", "--config", config)
		} else {
			f(want, "doctor", "--config", config)
		}
	}
	t.Setenv("QUEEN_DATA_DIR", database)
	f("QUEEN_DATA_DIR", "doctor")
}
