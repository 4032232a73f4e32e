package httpapi

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// checkBrowser rejects the requests that a web page could make a browser send
// without its user's intent. Any page can reach a loopback or private address.
// Other clients are not checked, so they work under any host name.
func (s *Server) checkBrowser(r *http.Request, row *route) error {
	if !fromBrowser(r.Header) || row.probe {
		return nil
	}
	if !row.safe && s.crossOrigin(r) {
		return forbidden("cross_origin", "a web page from another origin cannot change data; send the request from a server instead")
	}
	// After DNS rebinding, a foreign page has the same origin as the broker and can
	// read responses too. Only the Host header gives it away.
	if host := hostName(r.Host); !s.hostAllowed(host) {
		return forbidden("host_not_allowed", fmt.Sprintf("browser requests for host %.253q are not allowed; add the name to --http-allowed-hosts", host))
	}
	if !row.safe && r.Method == http.MethodGet && !fromScript(r.Header) {
		return forbidden("post_required", "a link, embedded resource or prefetch cannot consume messages; use POST")
	}
	return nil
}

func forbidden(code, text string) *problem {
	return &problem{status: http.StatusForbidden, word: code, text: text}
}

// fromBrowser reports whether the headers are a browser's. A GET over plain HTTP
// to a host other than loopback has neither Origin nor Sec-Fetch headers, which
// leaves the rendering engine in User-Agent. Sec-Fetch-Mode and "Mozilla/" prove
// nothing: Node's fetch sends the first and PowerShell the second.
func fromBrowser(h http.Header) bool {
	return h.Get("Origin") != "" || h.Get("Sec-Fetch-Site") != "" || h.Get("Sec-Fetch-Dest") != "" ||
		strings.Contains(h.Get("User-Agent"), "Gecko") || // Chrome and Safari say "like Gecko"
		isPrefetch(h)
}

// fromScript reports whether a browser request came from fetch or XMLHttpRequest.
func fromScript(h http.Header) bool {
	return h.Get("Sec-Fetch-Dest") == "empty" && !isPrefetch(h)
}

func isPrefetch(h http.Header) bool {
	return h.Get("Sec-Purpose") != "" || h.Get("Purpose") == "prefetch" ||
		h.Get("X-Moz") == "prefetch" || h.Get("X-Purpose") == "preview"
}

// crossOrigin reports whether a page of another origin sent r. It checks every
// request as a POST, because net/http exempts GET, and a GET can be a pop.
func (s *Server) crossOrigin(r *http.Request) bool {
	post := *r
	post.Method = http.MethodPost
	return s.origin.Check(&post) != nil
}

// hostAllowed reports whether browsers may use the host. IP addresses and
// localhost are always allowed, because no DNS server can rebind them.
func (s *Server) hostAllowed(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	return slices.ContainsFunc(s.cfg.AllowedHosts, func(allowed string) bool {
		return allowed == "*" || hostName(allowed) == host
	})
}

// hostName returns the host in lower case, without port, brackets or final dot.
func hostName(hostPort string) string {
	return strings.TrimSuffix(strings.ToLower((&url.URL{Host: hostPort}).Hostname()), ".")
}
