package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// Prefix is the path below which a proxy publishes the server, such as "/queen", or "" for none.
type Prefix string

// prefixSegment allows only characters that need no escaping in a URL or a cookie.
var prefixSegment = regexp.MustCompile(`^\.*[\w~-][\w.~-]*$`)

// ownSegments begin the server's own paths. With such a prefix, Strip could not tell whether the
// proxy has already removed it.
var ownSegments = []string{"api", "console", "health", "livez", "metrics", "readyz", "status"}

// ParsePrefix reads a path. The slashes at its ends are optional.
func ParsePrefix(text string) (Prefix, error) {
	path := strings.Trim(strings.TrimSpace(text), "/")
	if path == "" {
		return "", nil
	}
	segments := strings.Split(path, "/")
	if slices.ContainsFunc(segments, func(s string) bool { return !prefixSegment.MatchString(s) }) {
		return "", fmt.Errorf("is %q, must be a path such as /queen, of letters, digits and . _ ~ -", text)
	}
	if slices.Contains(ownSegments, segments[0]) {
		return "", fmt.Errorf("is %q, but the broker uses /%s itself; choose a path such as /queen", text, segments[0])
	}
	return Prefix("/" + path), nil
}

// Strip returns r, or a copy without the prefix if the proxy has left it in the path.
func (p Prefix) Strip(r *http.Request) *http.Request {
	if p == "" {
		return r
	}
	escaped, ok := strings.CutPrefix(r.URL.EscapedPath(), string(p))
	if !ok || escaped != "" && escaped[0] != '/' {
		return r
	}
	stripped, u := *r, *r.URL
	u.Path, u.RawPath = cmp.Or(u.Path[len(p):], "/"), escaped
	stripped.URL = &u
	return &stripped
}

// Add returns the path under which browsers reach a path of the server.
func (p Prefix) Add(path string) string { return string(p) + path }
