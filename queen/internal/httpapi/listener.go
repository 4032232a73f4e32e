package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"

	"queenmq/queen/access"
	"queenmq/queen/internal/httpauth"
	"queenmq/queen/internal/registry/rest"
)

// Listener says how a port is secured. The zero value is plain HTTP with anonymous access.
type Listener struct {
	TLS        *tls.Config // its ClientAuth decides about client certificates
	Login      bool        // refuse anonymous clients; requires Config.Access
	Monitoring bool        // serve only metrics and health checks, without login
	// Restricted makes clients without credentials access.AnonymousTLS, which is never a
	// superuser. It requires Config.Access.
	Restricted bool
}

// ServeListener is Serve with TLS or login. l must not be a TLS listener itself.
func (s *Server) ServeListener(l net.Listener, options Listener) error {
	if (options.Login || options.Restricted) && s.cfg.Access == nil {
		return errors.Join(errors.New("httpapi: Listener.Login or Listener.Restricted requires Config.Access"), l.Close())
	}
	return s.http.Serve(&securedListener{newBoundedListener(l, s.cfg.ConnectionsMax), options, s.cfg.Access})
}

type securedListener struct {
	*boundedListener
	options Listener
	access  *access.Service
}

// Accept implements net.Listener.
func (l *securedListener) Accept() (net.Conn, error) {
	conn, err := l.boundedListener.Accept()
	if err != nil {
		return nil, err
	}
	if l.options.Login || l.options.Restricted {
		conn.(*boundedConn).endLogin = l.access.BeginLogin(access.HostOf(conn.RemoteAddr().String()), func() { conn.Close() })
	}
	if l.options.TLS != nil {
		return tls.Server(conn, l.options.TLS), nil
	}
	return conn, nil
}

// trackLogin stops counting a connection as a pending login once its first request has arrived.
func trackLogin(conn net.Conn, state http.ConnState) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if c, ok := conn.(*boundedConn); ok && c.endLogin != nil && state != http.StateNew {
		c.endLogin()
	}
}

type monitoringKey struct{}

// listenerContext passes a listener's options to its requests.
func listenerContext(l net.Listener) context.Context {
	ctx, options := context.Background(), l.(*securedListener).options //nolint:forbidigo // as net/http does by default
	if _, ok := l.(*securedListener).Listener.(rest.Listener); ok {
		ctx = context.WithValue(ctx, registryListenerKey{}, true)
	}
	if options.Monitoring {
		ctx = context.WithValue(ctx, monitoringKey{}, true)
	}
	if options.Login || options.Monitoring {
		ctx = httpauth.RequireLogin(ctx)
	}
	if options.Restricted {
		ctx = httpauth.RestrictAnonymous(ctx)
	}
	return ctx
}

// onMonitoringListener reports whether r came through a listener with Monitoring set.
func onMonitoringListener(r *http.Request) bool { return r.Context().Value(monitoringKey{}) != nil }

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
