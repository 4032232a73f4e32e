//go:build long

package httpapi

import (
	"encoding/json"
	"testing"
)

func TestBrowserRules(t *testing.T) {
	t.Parallel()
	const (
		pop     = "/api/v1/pop/queue/q?autoAck=true"
		queue   = "/api/v1/resources/queues/q"
		local   = "http://localhost:6632"
		foreign = "http://other.example:6632"
	)
	agent := func(name string) []string { return []string{"User-Agent", name} }
	chrome := agent("Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36")
	firefox := agent("Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0")
	fetch := func(site, dest string, more ...string) []string {
		return append(more, "Sec-Fetch-Site", site, "Sec-Fetch-Dest", dest)
	}
	s, e := newTestServer(t, Config{AllowedHosts: []string{"second.example", "Queen.example"}})
	for _, c := range []struct {
		name, method, target string
		header               []string
		code                 string // of the 403; empty if the request is served
	}{
		{"rebound delete", "DELETE", foreign + queue, []string{"Origin", foreign}, "host_not_allowed"},
		{"rebound read", "GET", foreign + queue, firefox, "host_not_allowed"},
		{"rebound pop", "GET", foreign + pop, chrome, "host_not_allowed"},
		{"X-Forwarded-Host is not trusted", "DELETE", foreign + queue, []string{"Origin", foreign, "X-Forwarded-Host", "localhost"}, "host_not_allowed"},
		{"name that starts with localhost", "GET", "http://localhost.other.example" + queue, chrome, "host_not_allowed"},
		{"subdomain of an allowed host", "GET", "http://a.queen.example" + queue, chrome, "host_not_allowed"},
		{"cross-site image", "GET", local + pop, fetch("cross-site", "image"), "cross_origin"},
		{"cross-site form", "POST", local + pop, []string{"Origin", foreign}, "cross_origin"},
		{"sandboxed form", "POST", local + pop, []string{"Origin", "null"}, "cross_origin"},
		{"same-origin image", "GET", local + pop, fetch("same-origin", "image"), "post_required"},
		{"image over plain HTTP", "GET", "http://192.0.2.1" + pop, chrome, "post_required"},
		{"address bar", "GET", local + pop, fetch("none", "document"), "post_required"},
		{"prefetch", "GET", local + pop, fetch("none", "empty", "Sec-Purpose", "prefetch;prerender"), "post_required"},
		{"older prefetch", "GET", local + pop, []string{"Purpose", "prefetch"}, "post_required"},

		{"same-origin script", "GET", local + pop, fetch("same-origin", "empty"), ""},
		{"same-origin POST", "POST", "http://192.0.2.1" + pop, []string{"Origin", "http://192.0.2.1"}, ""},
		{"allowed host", "DELETE", "http://QUEEN.example.:8080" + queue, fetch("same-origin", "empty"), ""},
		{"IPv6 address", "GET", "http://[::1]:6632" + queue, chrome, ""},
		{"uptime monitor", "GET", foreign + "/health", chrome, ""},
		{"curl behind a proxy", "DELETE", foreign + queue, append(agent("curl/8.5.0"), "X-Forwarded-For", "192.0.2.1"), ""},
		{"Node fetch", "GET", foreign + pop, append(agent("node"), "Sec-Fetch-Mode", "cors", "Accept-Language", "*"), ""},
		{"PowerShell", "GET", foreign + pop, agent("Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.0"), ""},
	} {
		e.deleteQueues(t)
		push(t, s, item(`"payload":1`))
		w := do(s, c.method, c.target, "", c.header...)
		status := 200
		if c.code != "" {
			status = 403
			if do(s, "GET", pop, "").Code != 200 {
				t.Errorf("%s: the message is gone", c.name)
			}
		}
		var got struct{ Code string }
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != status || got.Code != c.code {
			t.Errorf("%s: %d %.100s, want %d %s", c.name, w.Code, w.Body, status, c.code)
		}
	}
	s = serverOn(e, Config{AllowedHosts: []string{"*"}})
	if w := do(s, "GET", foreign+"/status", "", chrome...); w.Code != 200 {
		t.Errorf("with every host allowed: %d %s", w.Code, w.Body)
	}
}
