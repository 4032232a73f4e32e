// Package redirect decides which HTTP redirects a client follows. The default of net/http repeats a write
// as a GET after 301, 302 and 303. It sends a body to any host, and credentials to subdomains, to other ports and over plain HTTP.
//
// It is for Queen's own packages, and may change in any release.
package redirect

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

const hopsMax = 10

// Check is a CheckRedirect of http.Client. It follows only 307 and 308, which keep the method and the body, and only
// to the same server. Pass any other redirect's response to Describe.
func Check(next *http.Request, via []*http.Request) error {
	status, last := next.Response.StatusCode, via[len(via)-1]
	keepsBody := status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
	if !keepsBody || !sameServer(last.URL, next.URL) || len(via) >= hopsMax {
		return http.ErrUseLastResponse
	}
	next.URL.User = nil
	next.Header.Del("Referer")
	// Unlike via, the request that was sent has the header for a URL's user and password.
	next.Header["Authorization"] = cmp.Or(next.Response.Request, last).Header["Authorization"]
	return nil
}

// sameServer is true for the same host name, with the same scheme and port or from http to https.
func sameServer(from, to *url.URL) bool {
	port := func(u *url.URL) string {
		return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	}
	sameOrigin := from.Scheme == to.Scheme && port(from) == port(to)
	return strings.EqualFold(from.Hostname(), to.Hostname()) && (sameOrigin || from.Scheme == "http" && to.Scheme == "https")
}

// Describe returns the text of an error for a redirect that was not followed, and "" for any other response.
func Describe(res *http.Response) string {
	to, err := res.Location()
	if err != nil || res.StatusCode/100 != 3 {
		return ""
	}
	shown := url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path, RawPath: to.RawPath} // the other parts may hold secrets
	return fmt.Sprintf("the server redirects to %.300s (status %d); use the new address in the URL", shown.String(), res.StatusCode)
}
