// Package httpauth identifies the client of an HTTP request.
//
//	id, err := httpauth.Authenticate(service, r)
//
// A listener that has no anonymous access marks its base context with [RequireLogin].
package httpauth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"queenmq/queen/access"
)

// ErrNoCredentials means that the request must carry credentials, and has none.
var ErrNoCredentials = errors.New("login required: send an Authorization header (Basic or Bearer) or a client certificate")

type (
	loginKey    struct{}
	restrictKey struct{}
)

// RequireLogin returns a context whose requests are never anonymous.
func RequireLogin(ctx context.Context) context.Context {
	return context.WithValue(ctx, loginKey{}, true)
}

// LoginRequired reports whether ctx derives from RequireLogin.
func LoginRequired(ctx context.Context) bool { return ctx.Value(loginKey{}) != nil }

// RestrictAnonymous returns a context whose anonymous clients are [access.AnonymousTLS].
func RestrictAnonymous(ctx context.Context) context.Context {
	return context.WithValue(ctx, restrictKey{}, true)
}

// Restricted reports whether ctx derives from RestrictAnonymous.
func Restricted(ctx context.Context) bool { return ctx.Value(restrictKey{}) != nil }

// Authenticate uses the first of these that the request has: an
// Authorization header, a verified client certificate. Without any, the client is anonymous.
// ErrNoCredentials, access.ErrLoginFailed and access.ErrRevoked call for status 401, and
// other errors for a retry. With a nil service every client is anonymous.
func Authenticate(service *access.Service, r *http.Request) (*access.Identity, error) {
	ctx, host := r.Context(), access.HostOf(r.RemoteAddr)
	if service == nil {
		return access.Anonymous(host), nil
	}
	// Until login is set up, a header can only have been meant for a proxy.
	if header := r.Header.Get("Authorization"); header != "" && (LoginRequired(ctx) || service.LoginConfigured()) {
		return login(ctx, service, host, header)
	}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		return service.LoginCertificate(ctx, host, r.TLS.VerifiedChains)
	}
	anonymous, admitted := access.Anonymous, (*access.Checker).HasAnyAccess
	if Restricted(ctx) { // the operator has asked for anonymous clients
		anonymous, admitted = access.AnonymousTLS, (*access.Checker).Valid
	}
	if id := anonymous(host); !LoginRequired(ctx) && admitted(service.Checker(ctx, id)) {
		return id, nil
	}
	return nil, ErrNoCredentials
}

func login(ctx context.Context, service *access.Service, host, header string) (*access.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, access.LoginTimeout)
	defer cancel()
	switch c, ok := parseAuthorization(header); {
	case !ok:
		return nil, fmt.Errorf("%w: the Authorization header must be Basic or Bearer with NAME:PASSWORD in base64, or Bearer with a JWT",
			service.FailLogin(ctx, host, "", "malformed Authorization header"))
	case c.token != "":
		return service.LoginToken(ctx, host, c.token)
	default:
		return service.LoginPassword(ctx, host, c.user, c.password)
	}
}

type credentials struct{ user, password, token string }

// parseAuthorization accepts a password as a bearer token too, because the Queen MQ SDKs
// can send nothing else.
func parseAuthorization(header string) (c credentials, ok bool) {
	scheme, value, _ := strings.Cut(header, " ")
	value = strings.TrimSpace(value)
	bearer := strings.EqualFold(scheme, "Bearer")
	switch {
	case len(header) > access.LoginBytesMax, !bearer && !strings.EqualFold(scheme, "Basic"):
		return c, false
	case bearer && strings.Count(value, ".") == 2:
		return credentials{token: value}, true
	}
	encoding := base64.RawStdEncoding
	if strings.ContainsAny(value, "-_") {
		encoding = base64.RawURLEncoding
	}
	pair, err := encoding.DecodeString(strings.TrimRight(value, "="))
	if err != nil {
		return c, false
	}
	c.user, c.password, ok = strings.Cut(string(pair), ":")
	return c, ok
}
