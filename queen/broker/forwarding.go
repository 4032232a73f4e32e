package broker

import (
	"context"
	"crypto/tls"
	"net"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/httpapi"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/forward"
)

// forwardingEngine is an engine whose pushes, pops and acks run at their queue's preferred broker.
type forwardingEngine struct {
	forward.Calls
	otherMethods
}

// otherMethods embeds the engine one level deeper than the methods that replace some of its own.
type otherMethods struct{ *queen.Engine }

// startForwarding connects to the other brokers, and returns the engine for the HTTP listeners.
func (b *Broker) startForwarding(ctx context.Context, e *queen.Engine) httpapi.Engine {
	router := forward.Of(e)
	router.Start(ctx, b.dialPeer)
	b.onClose("forwarding", router.Close)
	if !b.settings.HTTPForwarding {
		return e
	}
	return forwardingEngine{router, otherMethods{e}}
}

// peerProtocols returns what the Kafka listeners serve to other brokers.
func peerProtocols(e *queen.Engine) map[string]kafkawire.PeerProtocol {
	return map[string]kafkawire.PeerProtocol{
		cluster.ForwardProtocol:      {Serve: forward.Of(e).Serve},
		cluster.IntroductionProtocol: {Serve: forward.Of(e).ServeIntroduction, AnyKey: true},
	}
}

// dialPeer connects to another broker's Kafka listener. Each end proves that it has its registered key.
func (b *Broker) dialPeer(ctx context.Context, to queen.Broker, protocol string) (net.Conn, error) {
	cfg := b.peer.TLSConfig(func(fingerprint string) bool { return fingerprint == to.Endpoints.PeerKey })
	cfg.NextProtos = []string{protocol}
	return (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", to.PeerAddr)
}
