//go:build cluster

package chaos

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
)

var csrfField = regexp.MustCompile(`name="csrf" value="([^"]+)"`)

func TestClusterProxyServesWithAndWithoutPostgreSQL(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	r := openReference(s, cluster.Program{Binary: s.binary})
	r.awaitProxyState("UP", r.cluster.Brokers...) // the console's broker changes while others join
	checkSession := r.logInToConsole()
	checkSession()

	for _, d := range r.cluster.Databases {
		s.must(d.Kill())
	}
	s.must(s.eventually(r.noBrokerIsReady))
	r.awaitProxyState("DOWN", r.cluster.Brokers...)
	r.checkBootstrap()
	checkSession()

	for _, d := range r.cluster.Databases {
		s.must(d.Start())
	}
	r.primary()
	r.awaitProxyState("UP", r.cluster.Brokers...)
	checkSession()
}

func TestClusterProxyAvoidsAFrozenBroker(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	r := openReference(s, cluster.Program{Binary: s.binary})
	r.awaitProxyState("UP", r.cluster.Brokers...)
	frozen := r.cluster.Brokers[0]
	frozen.Freeze()
	defer frozen.Thaw()
	r.awaitProxyState("DOWN", frozen)
	r.checkBootstrap()
}

// checkBootstrap connects often enough to reach every broker that HAProxy uses for Kafka's bootstrap address.
func (r *reference) checkBootstrap() {
	dialer := &tls.Dialer{Config: r.cluster.Admin.TLS.Clone(), NetDialer: &net.Dialer{Timeout: 30 * time.Second}}
	for range r.cluster.Brokers {
		conn, err := dialer.DialContext(r.ctx, "tcp", r.cluster.Kafka)
		r.report("reach a broker at the bootstrap address", err)
		if err == nil {
			r.must(conn.Close())
		}
	}
}

// noBrokerIsReady asks each broker, past the proxy.
func (r *reference) noBrokerIsReady() error {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: r.cluster.Admin.TLS.Clone(), DisableKeepAlives: true}}
	for _, b := range r.cluster.Brokers {
		req, err := http.NewRequestWithContext(r.ctx, http.MethodGet, "https://"+b.HTTP+"/readyz", nil)
		r.must(err)
		resp, err := client.Do(req)
		r.must(err)
		r.must(resp.Body.Close())
		if resp.StatusCode != http.StatusServiceUnavailable {
			return fmt.Errorf("/readyz of %s has status %d", b.Name, resp.StatusCode)
		}
	}
	return nil
}

// awaitProxyState waits until HAProxy's log has this as the last state of each broker's readiness check.
func (r *reference) awaitProxyState(want string, brokers ...*cluster.Broker) {
	r.must(r.eventually(func() error {
		log, err := r.cluster.ProxyLog()
		r.must(err)
		for _, b := range brokers {
			prefix := "Server ready/" + b.Name + " is "
			if at := strings.LastIndex(log, prefix); at < 0 || !strings.HasPrefix(log[at+len(prefix):], want) {
				return fmt.Errorf("%s is not %s in HAProxy", b.Name, want)
			}
		}
		return nil
	}))
}

// logInToConsole returns a check that the login lasts behind the proxy, although one broker holds the session.
func (r *reference) logInToConsole() (check func()) {
	jar, err := cookiejar.New(nil)
	r.must(err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: r.cluster.Admin.TLS.Clone(), DisableKeepAlives: true}}
	console := "https://" + r.cluster.HTTP + "/console/"
	open := func(method, page string, form url.Values) (path string, body []byte) {
		req, err := http.NewRequestWithContext(r.ctx, method, console+page, strings.NewReader(form.Encode()))
		r.must(err)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := browser.Do(req)
		r.must(err)
		body, err = io.ReadAll(resp.Body)
		r.must(err, resp.Body.Close())
		if resp.Header.Get("Content-Security-Policy") == "" { // HAProxy's own error pages have none
			r.Errorf("status %d for %s is not from the console:\n%s", resp.StatusCode, resp.Request.URL.Path, body)
		}
		return resp.Request.URL.Path, body
	}
	_, page := open(http.MethodGet, "login", nil)
	token := csrfField.FindSubmatch(page)
	if token == nil {
		r.Fatalf("the login page has no CSRF token:\n%s", page)
	}
	open(http.MethodPost, "login", url.Values{"csrf": {string(token[1])}, "user": {r.cluster.Admin.User}, "password": {r.cluster.Admin.Password}})
	return func() {
		for i := range r.cluster.Brokers {
			if path, _ := open(http.MethodGet, "", nil); path != "/console/" {
				r.Errorf("request %d after the login ended at %s", i+1, path)
			}
		}
	}
}
