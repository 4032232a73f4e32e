package kafkawire

import (
	"cmp"
	"crypto/tls"
	"slices"
	"time"

	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Listener describes how clients connect to one port. The zero value is an open plaintext
// listener, whose clients are User:ANONYMOUS.
type Listener struct {
	// Name selects the advertised addresses in store.Endpoints. Default: PLAINTEXT.
	Name string
	// TLS enables encryption. Without SASL or Restricted, clients must present a certificate
	// signed by one of its ClientCAs.
	TLS *tls.Config
	// SASL requires clients to log in.
	SASL bool
	// SCRAMOnly disables PLAIN and OAUTHBEARER, which send a secret over the connection.
	SCRAMOnly bool
	// Restricted admits clients to a TLS listener without SASL and without a certificate. They
	// are access.AnonymousTLS, which is never a superuser.
	Restricted bool
}

// defaultListener is the name of the only listener of a broker that registers no endpoints.
const defaultListener = "PLAINTEXT"

func (l *Listener) open() bool { return l.TLS == nil && !l.SASL }

func (l *Listener) mechanisms() []string {
	switch {
	case !l.SASL:
		return nil
	case l.SCRAMOnly:
		return []string{sasl.ScramSHA256, sasl.ScramSHA512}
	}
	return []string{sasl.ScramSHA256, sasl.ScramSHA512, sasl.Plain, sasl.OAuthBearer}
}

// address returns b with the address it advertises for this listener, if it has one.
func (l *Listener) address(b queentype.Broker) (_ queentype.Broker, ok bool) {
	name := cmp.Or(l.Name, defaultListener)
	if b.Endpoints == nil || len(b.Endpoints.Listeners) == 0 {
		return b, name == defaultListener
	}
	a, ok := b.Endpoints.Listeners[name]
	if ok {
		b.Host, b.Port = a.Host, a.Port
	}
	return b, ok
}

// cluster returns the brokers as this client sees them. Every response that names a broker takes it from here.
//
// Java tells brokers apart by id, so it sees all of them. With only one, it would drop its metadata at each
// disconnect, and its group would rebalance.
func (c *conn) cluster() queentype.Cluster {
	cl, wasShared := c.srv.clusterAt(c.listener)
	if c.library() == javaLibrary {
		return cl
	}
	return placement.OnePerAddress(cl, wasShared)
}

// clusterAt returns the brokers that the clients of a listener can reach, and whether another broker has
// ever advertised this one's address.
func (s *Server) clusterAt(l *Listener) (cl queentype.Cluster, wasShared bool) {
	cl, down, _ := s.observeCluster()
	var all, reachable []queentype.Broker
	for _, b := range cl.Brokers {
		if b, ok := l.address(b); ok || b.ID == cl.Self {
			all = append(all, b)
		}
	}
	for _, b := range all {
		shared := placement.SharesAddress(b, all)
		if shared && b.ID == cl.Self {
			s.sharedListeners.Store(l.Name, true)
		}
		if shared || b.ID == cl.Self || !slices.Contains(down, b.ID) {
			reachable = append(reachable, b)
		}
	}
	cl.Brokers = reachable
	_, wasShared = s.sharedListeners.Load(l.Name)
	return cl, wasShared
}

// watchAddress notices that a listener's address is shared, or that slots have moved, even if no client asks. It
// runs until the server stops.
func (s *Server) watchAddress(l *Listener) {
	for ; s.ctx.Err() == nil; delay.Sleep(s.ctx, time.Second) {
		s.clusterAt(l)
	}
}

// contactFor returns the broker that this client must contact to reach b. If b lacks the
// client's listener, that is this broker, which forwards the requests.
func (c *conn) contactFor(b queentype.Broker) queentype.Broker {
	if b, ok := c.listener.address(b); ok {
		return b
	}
	return c.self()
}

// self returns this broker as the client sees it.
func (c *conn) self() queentype.Broker {
	cl := c.cluster()
	live := placement.WithSelf(cl)
	return live[slices.IndexFunc(live, func(b queentype.Broker) bool { return b.ID == cl.Self })]
}

// forwardingView is the cluster as a connection's forwarder sees it. Every broker has the
// address at which the client contacts it.
type forwardingView struct{ c *conn }

func (v forwardingView) readdress(b *queentype.Broker) {
	contact := v.c.contactFor(*b)
	b.Host, b.Port = contact.Host, contact.Port
}

func (v forwardingView) Cluster() queentype.Cluster {
	cl := v.c.srv.engine.Cluster()
	cl.Brokers = slices.Clone(cl.Brokers)
	for i := range cl.Brokers {
		v.readdress(&cl.Brokers[i])
	}
	return cl
}

func (v forwardingView) Coordinator(group string) queentype.Coordination {
	at := v.c.srv.engine.Coordinator(group)
	v.readdress(&at.Broker)
	return at
}
