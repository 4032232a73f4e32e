//go:build long

package httpapi

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
)

func encodeLogin(pair string) string { return base64.StdEncoding.EncodeToString([]byte(pair)) }

func TestAuthorizationIsIgnoredUntilAUserExists(t *testing.T) {
	t.Parallel()
	e := openEngine(t)
	service := accesstest.Open(t, access.Config{DB: e.db})
	s := &secured{Server: serverOn(e, Config{Access: service}), t: t}
	s.send("Bearer for-a-proxy", "GET /status", 200)
	s.must(service.EnsureSuperuser(t.Context(), "admin", "secret"))
	s.send("Bearer for-a-proxy", "GET /status", 401)
	s.send("", "GET resources/queues", 401)
	admin := "Basic " + encodeLogin("admin:secret")
	s.send(admin, "DELETE users/ANONYMOUS", 200)
	s.must(service.CreateACLs(t.Context(), nil, []access.ACL{accesstest.Allow(access.Wildcard, access.Read, access.Topic("q"))}))
	s.send("", "GET resources/queues", 401)
	s.send(admin, `POST users {"name":"ANONYMOUS"}`, 201)
	s.send("", "GET resources/queues", 200)
	s.send("", "GET /status", 403)
}

func TestListenersIdentifyClients(t *testing.T) {
	t.Parallel()
	s, ca := newSecured(t), accesstest.NewCA(t)
	s.must(s.cfg.Access.EnsureSuperuser(t.Context(), "admin", "se:cret"))
	s.must(s.cfg.Access.CreateACLs(t.Context(), nil, []access.ACL{accesstest.Allow("ann", access.Describe, access.Cluster())}))
	t.Cleanup(func() { s.must(s.Shutdown(context.Background())) })
	serve := func(options Listener) string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		s.must(err)
		go func() { _ = s.ServeListener(l, options) }()
		return l.Addr().String()
	}
	secure := "https://" + serve(Listener{Login: true, TLS: &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(t, "broker").TLS}, ClientCAs: ca.Pool, ClientAuth: tls.VerifyClientCertIfGiven,
	}})
	monitoring, admin := "http://"+serve(Listener{Monitoring: true}), encodeLogin("admin:se:cret")
	for _, c := range []struct {
		url, authorization, certificate string
		want                            int
	}{
		{secure + "/status", "", "", 401},
		{secure + "/api/v1/openapi.json", "", "", 200},
		{secure + "/status", "Basic " + admin, "", 200},
		{secure + "/status", "bearer " + admin, "", 200},
		{secure + "/status", "Basic " + encodeLogin("admin:wrong"), "ann", 401},
		{secure + "/status", "Basic " + strings.Repeat("A", 70<<10), "", 431},
		{secure + "/status", "Bearer " + s.issuer.Token(t, "ann", nil), "", 200},
		{secure + "/status", "Bearer " + s.issuer.Token(t, "admin", nil), "", 403},
		{secure + "/status", "Bearer " + accesstest.NewIssuer(t).Token(t, "ann", nil), "", 401},
		{secure + "/status", "", "ann", 200},
		{secure + "/status", "", "admin", 403},
		{secure + "/status", "", "ANONYMOUS", 401},
		{monitoring + "/metrics", "", "", 200},
		{monitoring + "/livez", "", "", 200},
		{monitoring + "/status", "Basic " + admin, "", 404},
	} {
		config := &tls.Config{RootCAs: ca.Pool}
		if c.certificate != "" {
			config.Certificates = []tls.Certificate{ca.Issue(t, c.certificate).TLS}
		}
		r, err := http.NewRequestWithContext(t.Context(), "GET", c.url, nil)
		s.must(err)
		r.Header.Set("Authorization", c.authorization)
		response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(r)
		s.must(err)
		response.Body.Close()
		if challenged := response.Header.Get("WWW-Authenticate") != ""; response.StatusCode != c.want || challenged != (c.want == 401) {
			t.Errorf("%s with %.40q, certificate %q: status %d, challenge %t; want %d", c.url, c.authorization, c.certificate, response.StatusCode, challenged, c.want)
		}
	}
}

// hookedEngine calls a function when an authorized read reaches the engine.
type hookedEngine struct {
	localEngine
	before func(context.Context) context.Context
}

func (e *hookedEngine) Pop(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	return e.localEngine.Pop(e.before(ctx), r)
}

func (e *hookedEngine) Fetch(ctx context.Context, r queentype.FetchRequest) ([]queentype.Fetched, error) {
	return e.localEngine.Fetch(e.before(ctx), r)
}

func TestRevocationEndsWaitingRequests(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	// The pops below must find nothing. They cannot subscribe themselves, since they may be interrupted first.
	s.send("", "POST pop/queue/last?subscriptionMode=new", 204)
	engine := &hookedEngine{localEngine: s.engine.(*queen.Engine)}
	s.engine, s.router = engine, engine
	otherBroker := accesstest.Open(t, access.Config{DB: s.db})
	deleteACLs := func() error {
		_, err := otherBroker.DeleteACLs(t.Context(), nil, []access.Filter{access.AnyACL()})
		return err
	}
	revoked := func(client, request string, status int, revoke func() error) {
		t.Helper()
		var waiting context.Context
		var at time.Time
		engine.before = func(ctx context.Context) context.Context {
			s.must(revoke())
			waiting, at = ctx, time.Now()
			return ctx
		}
		s.send(client, request, status)
		t.Logf("%s ended %s after the revocation", request, time.Since(at))
		if cause := context.Cause(waiting); problemOf(cause).status != status {
			t.Fatalf("%s was not interrupted: %v", request, cause)
		}
	}
	for _, request := range []string{
		"POST pop/queue/last?wait=true&timeout=20000",
		"POST pop?task=last&wait=true&timeout=20000",
		`POST fetch {"maxWaitMs":20000,"minBytes":1,"entries":[{"queue":"last","offset":2}]}`,
	} {
		revoked(s.bearer("read:topic:last", "read:group:__QUEUE_MODE__"), request, 403, deleteACLs)
		s.must(otherBroker.EnsureSuperuser(t.Context(), "admin", "old"))
		revoked("Basic "+encodeLogin("admin:old"), request, 401, func() error { return otherBroker.EnsureSuperuser(t.Context(), "admin", "new") })
	}

	// Messages that win the race against the interruption are not delivered, and not left leased.
	engine.before = func(ctx context.Context) context.Context {
		s.must(deleteACLs())
		<-ctx.Done()
		return t.Context()
	}
	s.send(s.bearer("read:topic:common", "read:group:__QUEUE_MODE__"), "POST pop/queue/common", 403)
	s.must(otherBroker.EnsureSuperuser(t.Context(), "admin", "old"))
	engine.before = func(ctx context.Context) context.Context {
		s.must(otherBroker.EnsureSuperuser(t.Context(), "admin", "new"))
		<-ctx.Done()
		return t.Context()
	}
	s.send("Basic "+encodeLogin("admin:old"), "POST pop?task=common", 401)
	s.engine, s.router = engine.localEngine, engine.localEngine
	if got := s.send("Basic "+encodeLogin("admin:new"), "POST pop/queue/common", 200); got == "" {
		t.Error("the refused messages are still leased")
	}

	// A long poll ends when its token expires.
	short := guard{client: &access.Identity{Expires: time.Now().Add(time.Minute)}}
	if wait := short.untilExpiry(time.Hour); wait > time.Minute {
		t.Errorf("a token that expires in a minute waits for %s", wait)
	}
}
