//go:build long

package broker

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/store"
)

const adminPassword = "correct horse"

func TestAnOpenListenerIsReportedUntilASuperuserHasAPassword(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	first := start(t, cfg)
	check(t, first.access.CreateUser(t.Context(), nil, "ann", adminPassword, false), first.Close(t.Context()))
	for _, cfg.AdminPassword = range []string{"", adminPassword} {
		log := captureLog(&cfg)
		b := start(t, cfg)
		const text = "is the superuser ANONYMOUS"
		page, err := get(b.HTTPURL() + "/console/")
		check(t, err)
		d, err := store.Diagnose(t.Context(), store.Config{URL: cfg.DatabaseURL, Schema: cfg.DatabaseSchema})
		check(t, err, b.Close(t.Context()))
		open := cfg.AdminPassword == ""
		if strings.Contains(log.String(), text) != open || strings.Contains(page, text) != open || d.AnonymousBypassesLogin != open {
			t.Errorf("want a warning: %t; the diagnosis has one: %t\n%s\n%s", open, d.AnonymousBypassesLogin, log, page)
		}
	}
}

func TestABrokerBehindAProxyNeedsASuperuserWithAPassword(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.HTTPTrustedProxies = []string{"127.0.0.1"}
	b, err := Start(t.Context(), cfg)
	if err == nil {
		check(t, b.Close(t.Context()))
	}
	if err == nil || !strings.Contains(err.Error(), "every visitor of the proxy") {
		t.Fatalf("got %v, want a refusal", err)
	}
	cfg.AdminPassword = adminPassword
	start(t, cfg)
}

// browser visits a broker through a proxy that terminates TLS and publishes it at /queen/.
type browser struct {
	t       *testing.T
	proxy   *httptest.Server
	address string // what the proxy reports as the client's
}

func newBrowser(t *testing.T, b *Broker, strip bool) *browser {
	t.Helper()
	v := &browser{t: t, address: "192.0.2.1"}
	var forward http.Handler = &httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", b.HTTPAddr()
			r.SetXForwarded()
			r.Out.Header.Set("X-Forwarded-For", "192.0.2.66, "+r.In.Header.Get("Test-Address"))
		},
	}
	if strip {
		forward = http.StripPrefix("/queen", forward)
	}
	mux := http.NewServeMux()
	mux.Handle("/queen/", forward)
	v.proxy = httptest.NewTLSServer(mux)
	t.Cleanup(v.proxy.Close)
	v.proxy.Client().Jar, _ = cookiejar.New(nil)
	return v
}

// open follows redirects and returns the page. A form is posted with the token of the login page.
func (v *browser) open(target string, form url.Values, status int, want string) string {
	v.t.Helper()
	method := "GET"
	if form != nil {
		method = "POST"
		form.Set("csrf", regexp.MustCompile(`name="csrf" value="(\w+)"`).FindStringSubmatch(v.open("/queen/console/login", nil, 200, "csrf"))[1])
	}
	req, err := http.NewRequest(method, v.proxy.URL+target, strings.NewReader(form.Encode()))
	check(v.t, err)
	req.Header = http.Header{"Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}, "Test-Address": {v.address}}
	if strings.Contains(target, "/api/") {
		req.SetBasicAuth("ann", adminPassword)
	}
	res, err := v.proxy.Client().Do(req)
	check(v.t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	check(v.t, err)
	if res.StatusCode != status || !strings.Contains(string(body), want) {
		v.t.Fatalf("%s %s: %s at %s, want %d and %q:\n%s", method, target, res.Status, res.Request.URL, status, want, body)
	}
	for _, cookie := range res.Cookies() {
		if !cookie.Secure || cookie.Path != "/queen/console/" {
			v.t.Errorf("%s sets the cookie %s", target, cookie)
		}
	}
	for _, link := range regexp.MustCompile(`="(/[^"]*)"`).FindAllStringSubmatch(string(body), -1) {
		if !strings.HasPrefix(link[1], "/queen/console/") && !strings.Contains(string(body), `name="next" value`+link[0]) {
			v.t.Errorf("%s links to %s", target, link[1])
		}
	}
	return string(body)
}

func TestAPIAndConsoleWorkBehindAProxy(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.HTTPAddr, cfg.AdminPassword = "http://"+anyPort, adminPassword
	cfg.HTTPTrustedProxies, cfg.HTTPPathPrefix = []string{"127.0.0.1"}, "/queen/"
	log := captureLog(&cfg)
	b := start(t, cfg)
	push(t, b, "a")
	if d, err := store.Diagnose(t.Context(), store.Config{URL: cfg.DatabaseURL, Schema: cfg.DatabaseSchema}); err != nil || !d.Brokers[0].Endpoints.HTTPNeedsLogin {
		t.Errorf("the broker has not registered that it needs a login: %v", err)
	}
	check(t, b.access.CreateUser(t.Context(), nil, "ann", adminPassword, false), b.access.CreateACLs(t.Context(), nil, []access.ACL{{
		Principal: "User:ann", Host: "192.0.2.1", Operation: access.Describe, Permission: access.Allow, Kind: access.Topic("").Kind, Name: "orders", Pattern: access.Literal,
	}}))
	for _, strip := range []bool{false, true} {
		v := newBrowser(t, b, strip)
		v.open("/queen/", nil, 200, "Log in")
		v.open("/queen/console/login", url.Values{"user": {"admin"}, "password": {adminPassword}, "next": {"/console/users"}}, 200, "<h1>Users")
		for _, page := range strings.Fields(`/ /topics /topics/new /groups /dead-letters /transactions /find /acls /static/console.js /topic?topic=orders
			/topic/partitions?topic=orders /topic/settings?topic=orders /topic/send?topic=orders /topic/dead-letters?topic=orders&skip=50
			/topic/dead-letters?topic=orders&q=a&start=9 /topic/purge-messages?topic=orders`) {
			v.open("/queen/console"+page, nil, 200, "")
		}
		v.open("/queen/console/topic/delete", url.Values{"topic": {"orders"}}, 200, "Keep topic")
		v.open("/queen/console/logout", url.Values{}, 200, "logged out")

		v.open("/queen/console/login", url.Values{"user": {"ann"}, "password": {adminPassword}}, 200, "orders")
		for address, status := range map[string]int{"192.0.2.1": 200, "192.0.2.2": 403} {
			v.address = address
			v.open("/queen/api/v1/resources/queues/orders", nil, status, "")
			v.open("/queen/console/topic/partitions?topic=orders", nil, status, "")
		}
		v.address = "192.0.2.1"
		check(t, b.access.SetDisabled(t.Context(), nil, "ann", true), b.access.SetDisabled(t.Context(), nil, "ann", false))
		v.open("/queen/console/topics", nil, 200, `name="password"`)
		v.open("/queen/console/login", url.Values{"user": {"ann"}, "password": {"wrong"}}, 403, "")
	}
	for _, want := range []string{`"access denied" audit=true host=192.0.2.2`, `"login failed" audit=true host=192.0.2.`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log)
		}
	}
}
