package kafkawire

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/access"
)

// loginState is a connection's progress through SASL. Both loops use it without a lock:
// the read loop pauses during every request that can change it. See request.finished.
type loginState struct {
	exchange   sasl.Exchange // set from SaslHandshake until the login ends
	rawTokens  bool          // after SaslHandshake v0, tokens come without request headers
	done       func()        // set while the limits of access.Service.BeginLogin apply
	lastReauth time.Time
}

var (
	errLoginTimeout   = frame.Errorf("the client did not log in within %v, or too many clients are logging in", access.LoginTimeout)
	errLoginTooLarge  = frame.Errorf("a request during login is above the limit of %d bytes", access.LoginBytesMax)
	errSessionExpired = frame.Errorf("the client's token expired before it re-authenticated")
	errWithdrawn      = frame.Errorf("the user was disabled, its certificate has expired, or its CA or the key of its token was withdrawn")
	errRevoked        = frame.Errorf("the user was removed or disabled, or its credentials were revoked; without the user ANONYMOUS, clients must use a listener with login")
)

func (c *conn) beginLogin() {
	if c.login.done == nil {
		c.login.done = c.srv.cfg.Access.BeginLogin(access.HostOf(c.host), func() {
			c.cancel(errLoginTimeout)
			_ = c.socket.Close()
		})
	}
}

func (c *conn) endLogin() {
	if c.login.done != nil {
		c.login.done()
	}
	c.login = loginState{lastReauth: c.login.lastReauth}
}

func (c *conn) finishLogin(id *access.Identity) {
	c.identity.Store(id)
	c.endLogin()
	c.forwarder.Close() // its links carry the previous identity
	c.endWatch()
	c.unwatch = c.srv.cfg.Access.WatchIdentity(id, func() { c.stop(errWithdrawn) })
}

func (c *conn) endWatch() {
	if c.unwatch != nil {
		c.unwatch()
	}
}

// loggingIn reports whether the client has yet to authenticate or to finish re-authenticating.
func (c *conn) loggingIn() bool { return c.login.done != nil }

// checkSession decides from a frame's prefix whether the connection may send it.
func (c *conn) checkSession(p frame.Prefix, a *api) error {
	switch {
	case c.loggingIn() && !a.beforeLogin:
		return frame.Errorf("received %s before login; configure the client for SASL", a.name)
	case c.loggingIn() && p.Size > access.LoginBytesMax:
		return errLoginTooLarge
	case c.loggingIn(), c.srv.cfg.Access == nil:
		return nil
	}
	switch id := c.identity.Load(); {
	case id.Expired(time.Now()) && a.key != kmsg.SASLHandshake.Int16():
		return errSessionExpired
	case !c.srv.cfg.Access.Checker(c.ctx, id).Valid():
		return revocation(id)
	}
	return nil
}

// revocation returns the reason to log for an identity that is no longer valid.
func revocation(id *access.Identity) error {
	if id != nil && (id.Proof == access.ProofToken || id.Proof == access.ProofCertificate) {
		return errWithdrawn
	}
	return errRevoked
}

// awaitLoginStep pauses the read loop until the response to a login request is written.
func (c *conn) awaitLoginStep(r *request) error {
	select {
	case <-r.finished:
	case <-c.done:
		return net.ErrClosed
	}
	err := r.closeAfter
	for err == nil && c.login.rawTokens {
		err = c.exchangeRawToken()
	}
	return err
}

// exchangeRawToken reads one length-prefixed token and writes the reply. This format has no
// error code, so a failure only closes the connection.
func (c *conn) exchangeRawToken() error {
	var size uint32
	if err := binary.Read(c.in, binary.BigEndian, &size); err != nil {
		return readError(err)
	}
	if size > access.LoginBytesMax {
		return errLoginTooLarge
	}
	token := make([]byte, size)
	if _, err := io.ReadFull(c.in, token); err != nil {
		return readError(err)
	}
	reply, _, err := c.loginStep(c.ctx, token)
	if err == nil {
		_, err = c.nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(reply))), reply...))
	}
	return err
}

// loginStep advances the SASL exchange. It returns an identity once the client is logged in.
func (c *conn) loginStep(ctx context.Context, token []byte) ([]byte, *access.Identity, error) {
	reply, id, err := c.login.exchange.Step(ctx, token)
	if err != nil || id == nil {
		return reply, nil, err
	}
	if previous := c.identity.Load(); previous != nil && previous.User != id.User {
		return nil, nil, c.srv.cfg.Access.FailLogin(ctx, id.Host, id.User, "re-authentication as a different user")
	}
	c.finishLogin(id)
	return reply, id, nil
}

// closeRevoked closes connections whose credentials are removed or changed, until ctx ends.
func (s *Server) closeRevoked(ctx context.Context) {
	for ctx.Err() == nil {
		replaced := s.cfg.Access.Image().Replaced()
		s.mu.Lock()
		for c := range s.conns {
			// The image is loaded after the identity, so it is at least as new as the login.
			if id := c.identity.Load(); id != nil && !s.cfg.Access.Image().Valid(id) {
				c.stop(revocation(id))
			}
		}
		s.mu.Unlock()
		select {
		case <-replaced:
		case <-ctx.Done():
		}
	}
}
