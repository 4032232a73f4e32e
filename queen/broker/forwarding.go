package broker

import (
	"context"
	"crypto/tls"
	"net"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/forward"
	"queenmq/queen/queentype"
)

// startForwarding connects to the other brokers, and returns where the pushes, pops and acks of HTTP clients go.
func (b *Broker) startForwarding(ctx context.Context, e *queen.Engine) forward.Calls {
	e.Router.Start(ctx, b.dialPeer)
	b.onClose("forwarding", e.Router.Close)
	if !b.settings.HTTPForwarding {
		return e.Services
	}
	return e.Router
}

// peerProtocols returns what the Kafka listeners serve to other brokers.
func peerProtocols(e *queen.Engine) map[string]kafkawire.PeerProtocol {
	return map[string]kafkawire.PeerProtocol{
		cluster.ForwardProtocol:      {Serve: e.Router.Serve},
		cluster.IntroductionProtocol: {Serve: e.Router.ServeIntroduction, AnyKey: true},
	}
}

// dialPeer connects to another broker's Kafka listener. Each end proves that it has its registered key.
func (b *Broker) dialPeer(ctx context.Context, to queentype.Broker, protocol string) (net.Conn, error) {
	cfg := b.peer.TLSConfig(func(fingerprint string) bool { return fingerprint == to.Endpoints.PeerKey })
	cfg.NextProtos = []string{protocol}
	return (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", to.PeerAddr)
}
