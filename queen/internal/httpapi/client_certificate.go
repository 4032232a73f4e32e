package httpapi

import (
	"crypto/tls"
	"net"
	"net/http"

	"queenmq/queen/access"
)

// trackCertificate audits a handshake that refused the client's certificate, and closes a
// connection whose certificate is no longer trusted. Status 401 alone would not do: a client
// presents its new certificate only on a new connection.
func (s *Server) trackCertificate(conn net.Conn, state http.ConnState) {
	secure, ok := conn.(*tls.Conn)
	if !ok || s.cfg.Access == nil {
		return
	}
	c, ok := secure.NetConn().(*boundedConn)
	switch {
	case !ok:
	case state == http.StateActive && c.unwatch == nil:
		c.unwatch = func() {}
		if chains := secure.ConnectionState().VerifiedChains; len(chains) > 0 {
			c.unwatch = s.cfg.Access.WatchCertificate(chains, func() { _ = c.Close() })
		}
	case state != http.StateClosed && state != http.StateHijacked:
	case c.unwatch != nil:
		c.unwatch()
	default: // on a closed connection, Handshake only repeats its result
		s.cfg.Access.AuditHandshake(access.HostOf(c.RemoteAddr().String()), secure.Handshake()) //nolint:noctx // does not block
	}
}
