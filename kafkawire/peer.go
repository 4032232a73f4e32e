package kafkawire

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/peer"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// PeerIdentity is the key with which a broker authenticates to other brokers. Register its
// Fingerprint as store.Endpoints.PeerKey, and set it as Config.Peer.
//
//	type PeerIdentity struct{}
//
//	// Fingerprint returns the SHA-256 of the public key, in hex.
//	func (*PeerIdentity) Fingerprint() string
//
//	// TLSConfig returns the configuration for either end of a connection. The handshake fails
//	// unless the other end holds a key whose fingerprint is trusted.
//	func (*PeerIdentity) TLSConfig(trusted func(fingerprint string) bool) *tls.Config
type PeerIdentity = peer.Key

// NewPeerIdentity generates the key of a broker process.
func NewPeerIdentity() (*PeerIdentity, error) { return peer.NewKey() }

// PeerProtocol is a protocol that other brokers can choose instead of Kafka's.
type PeerProtocol struct {
	// Serve gets only connections whose other end has the key of a live broker, unless AnyKey is set.
	Serve func(context.Context, net.Conn)
	// AnyKey leaves it to Serve to authenticate the other end.
	AnyKey bool
}

func peerKey(b queentype.Broker) string {
	if b.Endpoints == nil {
		return ""
	}
	return b.Endpoints.PeerKey
}

// newPeerWait is how long a broker with an unknown key may wait. It may have registered
// after this broker last read the membership, which happens once a second.
const newPeerWait = 2 * time.Second

// awaitLivePeer reports whether a live broker has the key. It also accepts a draining broker,
// if the engine remembers its key.
func (c *conn) awaitLivePeer(fingerprint string) bool {
	if c.srv.engine.TrustsPeerKey(fingerprint) {
		return true
	}
	// Count polls instead of time, because a stalled process does not read the membership either.
	const polls = 20
	hasKey := func(b queentype.Broker) bool { return peerKey(b) == fingerprint }
	for i := 0; !slices.ContainsFunc(c.srv.engine.Cluster().Brokers, hasKey); i++ {
		if i == polls || c.ctx.Err() != nil {
			return false
		}
		delay.Sleep(c.ctx, newPeerWait/polls)
	}
	return true
}

// handOver gives another broker's connection to the protocol that it has chosen.
func (c *conn) handOver() {
	c.endLogin()
	_ = c.socket.SetDeadline(time.Time{}) // fails only on a closed connection, as the first read will
	c.serveOther(c.ctx, c.nc)
	c.cancel(errDisconnected)
	_ = c.socket.Close()
}

// canAuthenticate reports whether this broker and b both have keys.
func (s *Server) canAuthenticate(b queentype.Broker) bool {
	return s.cfg.Peer != nil && peerKey(b) != ""
}

// permitForwarding refuses to forward over an unauthenticated link, unless the client is a
// superuser. The coordinator would not know whose ACLs to apply.
func (c *conn) permitForwarding(to queentype.Broker) error {
	if c.srv.canAuthenticate(to) || c.srv.unrestricted(c.identity.Load()) {
		return nil
	}
	err := fmt.Errorf("broker %d cannot check the ACLs of forwarded requests; upgrade it", to.ID)
	c.srv.clientWarnings.log(c.log, "a group request was not forwarded", "reason", err)
	return err
}

// dialPeer opens a link for this client. The greeting is the client's identity as JSON, or
// only its address if the link is not authenticated.
func (c *conn) dialPeer(ctx context.Context, to queentype.Broker) (_ net.Conn, greeting string, err error) {
	nc, err := c.srv.cfg.PeerDial(ctx, to.PeerAddr)
	if err != nil {
		return nil, "", err
	}
	if !c.srv.canAuthenticate(to) {
		if net.ParseIP(c.host) != nil {
			greeting = c.host
		}
		return nc, greeting, nil
	}
	tc := tls.Client(nc, c.srv.cfg.Peer.TLSConfig(func(fingerprint string) bool { return fingerprint == peerKey(to) }))
	id := *c.identity.Load()
	id.Expires = time.Time{} // this broker enforces it
	encoded, err := json.Marshal(id)
	if err == nil {
		err = tc.HandshakeContext(ctx)
	}
	if err != nil {
		_ = nc.Close()
		return nil, "", err
	}
	return tc, string(encoded), nil
}

// acceptPeer reports whether req is the greeting of a forwarding broker. A verified broker's
// connection takes on the identity of its client. Any other greeting counts only from an
// anonymous superuser, and its address is for display only.
func (c *conn) acceptPeer(r *request, req *kmsg.ApiVersionsRequest) bool {
	host := req.ClientSoftwareVersion
	switch {
	case req.ClientSoftwareName != coordinator.PeerSoftwareName:
		return false
	case c.verifiedPeer:
		id := new(access.Identity)
		if r.identity != nil || json.Unmarshal([]byte(req.ClientSoftwareVersion), id) != nil || !c.srv.cfg.Access.Checker(c.ctx, id).Valid() {
			return false
		}
		c.finishLogin(id)
		host = id.Host
	case !c.listener.open() || !c.srv.unrestricted(r.identity), host != "" && net.ParseIP(host) == nil:
		return false
	}
	c.peer, c.peerClientHost = true, host
	return true
}
