package token

import (
	"errors"
	"net/url"
	"strings"
)

// errMalformedURL does not quote the URL, which may hold a password.
var errMalformedURL = errors.New("the JWKS URL is malformed; percent-encode special characters in its password or path (@ as %40, / as %2F, % as %25)")

// misreadURL reports whether text is no URL, or may have a password with an unencoded /, ? or #.
// Parts of that password would become the host and the path.
func misreadURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return true
	}
	hasColon := u.User != nil || strings.Contains(u.Host, ":")
	return hasColon && strings.Contains(u.EscapedPath()+u.RawQuery+u.EscapedFragment(), "@")
}

// withoutCredentials returns a URL for the log. It leaves out the query, which may hold an API key.
func withoutCredentials(u *url.URL) *url.URL {
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
}
