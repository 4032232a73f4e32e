//go:build long

package workers

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/poll"
)

func logsInOverTLS(r *rig) {
	const password = "pä:ss @word, long enough"
	cert, key := filepath.Join(r.dir, "tls.crt"), filepath.Join(r.dir, "tls.key")
	if _, err := certs.WriteLoopback(cert, key); err != nil {
		r.Fatal(err)
	}
	r.broker = harness.Start(r.T, broker.Config{
		DataDir: broker.TempDataDir(r), Args: []string{"--http-addr=127.0.0.1:0,https://127.0.0.1:0", "--tls-cert", cert, "--tls-key", key},
	})
	var urls []string
	poll.Until(r, "the HTTPS address in the log", func() bool {
		urls = regexp.MustCompile(`https://127[\d.:]+`).FindAllString(r.broker.Log(), 1)
		return urls != nil
	})
	r.call(http.MethodPost, "users", fields{"name": "worker", "password": password}, nil)
	for _, kind := range []string{"topic", "group"} {
		r.call(http.MethodPost, "acls", fields{"acls": []fields{{"principal": "User:worker", "operation": "all", "resourceType": kind, "resourceName": "*"}}}, nil)
	}
	r.create(fields{})
	r.push("job")
	for reason, s := range map[string]settings{
		"certificate": {URLs: urls, User: "worker", Password: password},
		"credentials": {URLs: urls, User: "worker", Password: "wrong", CA: cert},
	} {
		p := r.start(s)
		r.awaitExit(p, 1)
		r.awaitOutput(p, reason)
	}
	r.start(settings{URLs: urls, User: "worker", Password: password, CA: cert})
	r.awaitJob("job", "completed")
}

func exitsAfterARefusal(r *rig) {
	r.create(fields{})
	r.push("hold")
	p := r.start(settings{Lease: 2000, ShutdownTimeout: 1, URLs: r.behind(func(q request, forward relay) (int, string) {
		if strings.HasSuffix(q.path, "/extend") {
			return http.StatusForbidden, `{"code":"forbidden","error":"the permission was revoked"}`
		}
		return forward(q)
	})})
	r.awaitExit(p, 1)
	r.awaitOutput(p, "the permission was revoked")
	r.awaitPending(1)
}

func refusesARedirectToAnotherServer(r *rig) {
	for _, status := range []int{http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusPermanentRedirect} {
		target := r.serve(func(_ http.ResponseWriter, in *http.Request) {
			r.Errorf("status %d was followed with %s", status, in.Method)
		})[0]
		p := r.start(settings{URLs: r.serve(func(out http.ResponseWriter, in *http.Request) { http.Redirect(out, in, target+in.RequestURI, status) })})
		r.awaitExit(p, 1)
		r.awaitOutput(p, target)
	}
}

func followsARedirectThatKeepsTheBody(r *rig) {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: r.broker.HTTP})
	moving := func(status int) settings {
		return settings{User: "worker", Password: "secret", URLs: r.serve(func(out http.ResponseWriter, in *http.Request) {
			if user, _, _ := in.BasicAuth(); user != "worker" {
				r.Errorf("%s has the user %q", in.RequestURI, user)
			}
			if strings.HasPrefix(in.RequestURI, "/moved") {
				http.StripPrefix("/moved", forward).ServeHTTP(out, in)
			} else {
				http.Redirect(out, in, "/moved"+in.RequestURI, status)
			}
		})}
	}
	r.create(fields{})
	r.push("job")
	for _, status := range []int{http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther} {
		p := r.start(moving(status))
		r.awaitExit(p, 1)
		r.awaitOutput(p, "/moved")
	}
	r.start(moving(http.StatusTemporaryRedirect))
	r.awaitJob("job", "completed") // the ack has kept its body
}
