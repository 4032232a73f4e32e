package httpapi

import (
	"errors"
	"net/http"

	"queenmq/queen/internal/proxy"
)

// proxies describes the reverse proxies in front of the server.
type proxies struct {
	trusted proxy.Trusted
	prefix  proxy.Prefix
}

// newProxies logs an invalid setting and goes on without it, because New cannot fail.
func newProxies(cfg Config) proxies {
	trusted, trustedErr := proxy.ParseTrusted(cfg.TrustedProxies...)
	prefix, err := proxy.ParsePrefix(cfg.PathPrefix)
	if err := errors.Join(trustedErr, err); err != nil {
		cfg.Logger.Error("ignoring an invalid Config.TrustedProxies or Config.PathPrefix", "error", err)
	}
	return proxies{trusted, prefix}
}

// original returns the request with the client's address and the server's own path.
func (p proxies) original(r *http.Request) *http.Request {
	return p.prefix.Strip(p.trusted.Resolve(r))
}
