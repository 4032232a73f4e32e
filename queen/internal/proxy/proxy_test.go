package proxy

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestClientIsTheRightmostUntrustedHop(t *testing.T) {
	t.Parallel()
	trusted, err := ParseTrusted("127.0.0.1, [::1] 10.1.2.3/8,::ffff:172.16.0.0/108,")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ peer, lines, want string }{
		{"192.0.2.9:1", "192.0.2.1", "192.0.2.9:1"},
		{"127.0.0.1:1", "", "127.0.0.1:0"},
		{"127.0.0.1:1", "192.0.2.1", "192.0.2.1:0"},
		{"[::1]:1", "192.0.2.66, 192.0.2.1, 10.9.9.9", "192.0.2.1:0"},
		{"[::ffff:10.0.0.1]:1", "192.0.2.66\n192.0.2.1:4711\n172.16.0.1", "192.0.2.1:0"},
		{"127.0.0.1:1", "10.0.0.1,10.0.0.2", "10.0.0.1:0"},
		{"127.0.0.1:1", "[2001:db8::1]:443", "[2001:db8::1]:0"},
		{"127.0.0.1:1", "192.0.2.66, unknown, 10.0.0.2", "10.0.0.2:0"},
		{"@", "192.0.2.1", "@"},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr, r.Header["X-Forwarded-For"] = c.peer, strings.Split(c.lines, "\n")
		r.Header.Set("X-Forwarded-Proto", "HTTPS, http")
		if got := trusted.Resolve(r); got.RemoteAddr != c.want || UsesHTTPS(got) != (c.want != c.peer) || r.RemoteAddr != c.peer {
			t.Errorf("%+v: got %s, HTTPS %t", c, got.RemoteAddr, UsesHTTPS(got))
		}
	}
	for _, bad := range []string{"localhost", "*", "127.0.0.1:80", "10.0.0.0/33", "0.0.0.0/0", "::/0", "::ffff:0:0/96", "::ffff:0:0/8"} {
		if _, err := ParseTrusted(bad); err == nil || !strings.Contains(err.Error(), bad) {
			t.Errorf("%s: got %v, want an error that names it", bad, err)
		}
	}
}

func TestPrefixIsOptionalInRequests(t *testing.T) {
	t.Parallel()
	p, err := ParsePrefix(" ops/queen/")
	if p != "/ops/queen" || err != nil {
		t.Fatalf("got %q, %v", p, err)
	}
	for target, want := range map[string]string{
		"/ops/queen": "/", "/ops/queen/": "/", "/console/": "/console/", "/ops/queens": "/ops/queens",
		"/ops/queen/api/a%2Fb?c=d": "/api/a%2Fb?c=d", "/ops/queen%2Fapi": "/ops/queen%2Fapi",
	} {
		if got := p.Strip(httptest.NewRequest("GET", target, nil)).URL.RequestURI(); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
	for _, bad := range []string{"https://example.com/queen", "/a//b", "/..", "/a b", "/a;b", `/\example.com`, "/console", "/api/queen"} {
		if p, err := ParsePrefix(bad); err == nil {
			t.Errorf("%s: got %q, want an error", bad, p)
		}
	}
}
