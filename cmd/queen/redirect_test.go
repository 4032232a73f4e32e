//go:build release

package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

func TestCommandsNameARedirectOrFollowItWithTheirBody(t *testing.T) {
	t.Parallel()
	ready := readyPattern.FindStringSubmatch(serve(t, openTempDir(t)).ready)
	broker := "http://" + ready[2]
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: ready[2]})
	proxy := func(target string, status int) cliSession {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if path, old := strings.CutPrefix(r.URL.RequestURI(), "/old"); old {
				http.Redirect(w, r, target+path, status)
			} else {
				forward.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(s.Close)
		return cliSession{T: t, http: s.URL + "/old"}
	}
	schema := writeTemp(t, `"string"`)
	followed, moved := proxy("", http.StatusPermanentRedirect), proxy(broker, http.StatusTemporaryRedirect)
	proxy("", http.StatusMovedPermanently).expect("push q 1", "", 1, "redirects to")
	followed.ok("push q 1", "queued")
	followed.ok("schema register s --type avro "+schema, `"version":1`)
	for _, line := range []string{
		"status", "queue delete q --yes", "queue set q retryLimit=1", "topic create t", "acl deny User:u read topic:q", "push q 1", "produce q 1", "pop q",
		"consume q --follow", "kv delete n k", "timer cancel q k", "group delete g --yes", "dlq replay q --all", "user add u", "user remove u", "quota list",
		"schema delete s --yes", "schema register s --type avro " + schema, "mirror status", "mirror run --from " + ready[1],
	} {
		moved.expect(line, "", 1, "redirects to "+broker)
	}
	for _, args := range [][]string{{"work", "q", "--url", moved.http, "--", "true"}, {"schema", "import", moved.http + "/registry", "--url", broker}} {
		if code, _, log := runQueen(args...); code != 1 || !strings.Contains(log, "redirects to "+broker) {
			t.Errorf("%q: exit code %d: %s", args, code, log)
		}
	}
}
