package kafkawire

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/peer"
	"queenmq/queen/access"
)

// peerHelloTimeout limits the wait for the rest of a TLS ClientHello on a plaintext port.
// A broker sends it in one write.
const peerHelloTimeout = 2 * time.Second

// negotiate runs before the connection's loops. It sets up TLS, and identifies the client
// unless SASL or a peer's greeting will.
func (c *conn) negotiate() error {
	if !c.listener.open() {
		c.beginLogin()
	}
	if c.listener.TLS != nil {
		return c.startTLS(c.socket)
	}
	if c.srv.cfg.Peer != nil {
		switch isTLS, err := c.peekTLS(); {
		case err != nil:
			return err
		case isTLS:
			c.beginLogin()
			return c.startTLS(bufferedConn{c.socket, c.in})
		}
	}
	if c.listener.open() {
		c.identity.Store(access.Anonymous(access.HostOf(c.host)))
	}
	return nil
}

// peekTLS reports whether the connection starts with a TLS record, as no valid frame does.
func (c *conn) peekTLS() (bool, error) {
	if err := c.awaitFrame(); err != nil {
		return false, err
	}
	if err := c.readDeadline(c.srv.cfg.FrameTimeout); err != nil {
		return false, err
	}
	head, err := c.in.Peek(2)
	if err != nil {
		return false, readError(err)
	}
	return head[0] == 0x16 && head[1] == 0x03, c.readDeadline(peerHelloTimeout)
}

// bufferedConn reads a connection through a buffer that already holds its first bytes.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (b bufferedConn) Read(p []byte) (int, error) { return b.in.Read(p) }

func (c *conn) startTLS(transport net.Conn) error {
	tc := tls.Server(transport, &tls.Config{GetConfigForClient: c.tlsConfig})
	switch err := tc.HandshakeContext(c.ctx); {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), rejectedByPeer(tc, err):
		return errDisconnected
	case err != nil && c.listener.TLS == nil:
		return frame.Errorf("received a TLS handshake on the plaintext Kafka port: %v", err)
	case err != nil:
		c.srv.cfg.Access.AuditHandshake(access.HostOf(c.host), err)
		return frame.Errorf("TLS handshake failed: %v", err)
	}
	c.nc, c.in = tc, bufio.NewReaderSize(tc, readBufferBytes)
	state := tc.ConnectionState()
	if name := state.NegotiatedProtocol; name != "" { // see tlsConfig
		protocol := c.srv.cfg.PeerProtocols[name]
		c.verifiedPeer, c.serveOther = !protocol.AnyKey, protocol.Serve
		return nil
	}
	if c.listener.SASL {
		return nil
	}
	if c.listener.Restricted {
		c.finishLogin(access.AnonymousTLS(access.HostOf(c.host)))
		return nil
	}
	id, err := c.srv.cfg.Access.LoginCertificate(c.ctx, access.HostOf(c.host), state.VerifiedChains)
	if err == nil {
		c.finishLogin(id)
	}
	return err
}

// rejectedByPeer reports whether another broker ended the handshake. After this broker's restart, it
// expects the former key for a moment.
func rejectedByPeer(tc *tls.Conn, err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && alert.Op == "remote error" && tc.ConnectionState().NegotiatedProtocol != ""
}

// tlsConfig chooses between the configuration for brokers and the listener's.
func (c *conn) tlsConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	for _, protocol := range hello.SupportedProtos {
		other := c.srv.cfg.PeerProtocols[protocol]
		if key := c.srv.cfg.Peer; key != nil && (protocol == peer.Protocol || other.Serve != nil) {
			cfg := key.TLSConfig(func(fingerprint string) bool { return other.AnyKey || c.awaitLivePeer(fingerprint) })
			cfg.NextProtos = []string{protocol}
			return cfg, c.readDeadline(access.LoginTimeout)
		}
	}
	cfg := c.listener.TLS
	if cfg == nil {
		return nil, errors.New("disable TLS in the client, or use a TLS listener")
	}
	if cfg.GetConfigForClient != nil {
		current, err := cfg.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		cfg = cmp.Or(current, cfg)
	}
	cfg = cfg.Clone()
	cfg.NextProtos = nil              // so only the configuration for brokers negotiates a protocol
	cfg.SessionTicketsDisabled = true // every connection is checked against the current CAs
	if !c.listener.SASL && !c.listener.Restricted {
		if cfg.ClientCAs == nil { // crypto/tls would trust every public CA
			return nil, errors.New("a TLS listener without SASL needs client CAs")
		}
		cfg.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return cfg, nil
}
