package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"

	"queenmq/kafkawire"
	"queenmq/queen/access"
	"queenmq/queen/broker/internal/listenaddr"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/internal/registry/rest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// listener is a bound entry of --kafka-addr, --http-addr or --registry-addr.
type listener struct {
	listenaddr.Listener
	socket net.Listener
}

// listeners holds the bound ports.
type listeners struct {
	kafka, http, registry []listener
	metrics               net.Listener // nil without --metrics-addr
}

// parseListeners parses one flag and checks that the TLS flags provide what it needs.
func (c *Config) parseListeners(flag, list string, protocol listenaddr.Protocol) ([]listenaddr.Listener, error) {
	parsed, err := listenaddr.Parse(protocol, list, c.Insecure)
	if err != nil {
		return nil, fmt.Errorf("%s %w", flag, err)
	}
	for _, l := range parsed {
		switch {
		case l.TLS && c.TLSCert == "" && l.Login && !l.Loopback && !c.Insecure:
			return nil, fmt.Errorf("%s %s is reachable from other hosts and needs --tls-cert and --tls-key; "+
				"%s://%[2]s has login without encryption, and --insecure goes without both", flag, l.Address, protocol.Unencrypted)
		case l.TLS && c.TLSCert == "":
			return nil, fmt.Errorf("%s %s uses TLS and needs --tls-cert and --tls-key", flag, l.Address)
		case needsCertificate(l) && c.TLSClientCA == "":
			return nil, fmt.Errorf("%s ssl://%s identifies clients by certificate and needs --tls-client-ca; "+
				"for passwords use %s://, and for clients without an identity anonymous_ssl://", flag, l.Address, protocol.Secure)
		}
	}
	return parsed, nil
}

func usesTLS(l listenaddr.Listener) bool           { return l.TLS }
func identifiesOverTLS(l listenaddr.Listener) bool { return l.TLS && !l.Anonymous }
func needsCertificate(l listenaddr.Listener) bool  { return identifiesOverTLS(l) && !l.Login }

// bindListeners checks all addresses and then binds them.
func (b *Broker) bindListeners(ctx context.Context) error {
	kafka, kafkaErr := b.cfg.parseListeners("--kafka-addr", b.cfg.KafkaAddr, listenaddr.Kafka)
	http, err := b.cfg.parseListeners("--http-addr", b.cfg.HTTPAddr, listenaddr.HTTP)
	var registry []listenaddr.Listener
	if err == nil && b.cfg.RegistryAddr != "" {
		registry, err = b.cfg.parseListeners("--registry-addr", b.cfg.RegistryAddr, listenaddr.HTTP)
	}
	switch err := errors.Join(kafkaErr, err); {
	case err != nil:
		return err
	case b.cfg.TLSCert != "" && !slices.ContainsFunc(slices.Concat(kafka, http, registry), usesTLS):
		return errors.New("--tls-cert has no effect, because no listener uses TLS: put sasl_ssl:// before a --kafka-addr, or https:// before an --http-addr")
	case b.cfg.TLSClientCA != "" && !slices.ContainsFunc(kafka, needsCertificate) && !slices.ContainsFunc(slices.Concat(http, registry), identifiesOverTLS):
		return errors.New("--tls-client-ca has no effect without an ssl:// or https:// listener")
	}
	if err := listenaddr.SetDefaultAdvertised(kafka, b.cfg.AdvertisedAddr); err != nil {
		return fmt.Errorf("--advertised-addr %w", err)
	}
	b.listeners.kafka, err = b.bindAll(ctx, "kafka", kafka)
	if err != nil {
		return err
	}
	b.listeners.http, err = b.bindAll(ctx, "http", http)
	if err != nil {
		return err
	}
	b.listeners.registry, err = b.bindAll(ctx, "registry", registry)
	if err == nil && b.cfg.MetricsAddr != "" {
		b.listeners.metrics, err = b.bind(ctx, "metrics", b.cfg.MetricsAddr)
	}
	return err
}

func (b *Broker) bindAll(ctx context.Context, kind string, addresses []listenaddr.Listener) (bound []listener, err error) {
	for _, l := range addresses {
		socket, err := b.bind(ctx, kind, l.Address)
		if err != nil {
			return nil, err
		}
		bound = append(bound, listener{l, socket})
	}
	return bound, nil
}

// bind binds an address of the flag --KIND-addr until shutdown.
func (b *Broker) bind(ctx context.Context, kind, address string) (net.Listener, error) {
	socket, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("--%s-addr: %w", kind, err)
	}
	b.onClose(kind+" listener", closeListener(socket))
	return socket, nil
}

func closeListener(l net.Listener) func(context.Context) error {
	return func(context.Context) error {
		if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil
	}
}

// registration returns the addresses and the key under which this broker joins the cluster.
func (b *Broker) registration() (cfg queentype.BrokerConfig, err error) {
	b.peer, err = kafkawire.NewPeerIdentity()
	if err != nil {
		return cfg, err
	}
	cfg.Endpoints = &store.Endpoints{PeerKey: b.peer.Fingerprint(), Listeners: map[string]store.Address{}}
	cfg.Endpoints.HTTPNeedsLogin = !slices.ContainsFunc(b.listeners.http, listener.Open)
	forPeers := b.listeners.kafka[0]
	for i, l := range b.listeners.kafka {
		host, port, err := advertise(listenaddr.Kafka.TrimScheme(l.Advertised), l.socket.Addr())
		if err != nil {
			return cfg, fmt.Errorf("Kafka listener %s: %w", l.Address, err)
		}
		cfg.Endpoints.Listeners[l.Name] = store.Address{Host: host, Port: port}
		if i == 0 || l.Name == "PLAINTEXT" { // the address that lists of brokers show
			cfg.Host, cfg.Port = host, port
		}
		// Peers need a port that other hosts can reach. Among equals, one without login is preferred.
		if forPeers.Loopback && !l.Loopback || forPeers.Loopback == l.Loopback && !forPeers.Open() && l.Open() {
			forPeers = l
		}
	}
	cfg.PeerAddr, err = peerAddr(b.cfg.PeerAddr, forPeers.socket.Addr(), net.InterfaceAddrs)
	cfg.Endpoints.Forwarding = cluster.HealthOnly
	if b.settings.HTTPForwarding {
		cfg.Endpoints.Forwarding = cluster.ForwardProtocol
	}
	return cfg, err
}

// serveListeners starts accepting connections on every bound port.
func (b *Broker) serveListeners(kafka *kafkawire.Server, api *httpapi.Server) {
	for _, l := range b.listeners.kafka {
		options := kafkawire.Listener{Name: l.Name, TLS: b.tlsConfig(l, tls.NoClientCert), SASL: l.Login, SCRAMOnly: l.unencryptedLogin(), Restricted: l.Anonymous}
		b.logListener("kafka", l)
		socket := newTermListener(l.socket, b.engine.Term)
		b.running.Go(func() { b.serverStopped("kafka server", kafka.ServeListener(socket, options)) })
	}
	optionalCertificate := tls.NoClientCert
	if b.cfg.TLSClientCA != "" {
		optionalCertificate = tls.VerifyClientCertIfGiven
	}
	serveHTTP := func(kind string, l listener, socket net.Listener) {
		options := httpapi.Listener{TLS: b.tlsConfig(l, optionalCertificate, "http/1.1"), Login: !l.Open() && !l.Anonymous, Restricted: l.Anonymous}
		b.logListener(kind, l)
		b.running.Go(func() { b.serverStopped(kind+" server", api.ServeListener(socket, options)) })
	}
	for _, l := range b.listeners.http {
		serveHTTP("http", l, l.socket)
	}
	for _, l := range b.listeners.registry {
		serveHTTP("registry", l, rest.Listener{Listener: l.socket})
	}
	if socket := b.listeners.metrics; socket != nil {
		b.log.Info("listening", "protocol", "metrics", "address", socket.Addr().String())
		b.running.Go(func() {
			b.serverStopped("metrics server", api.ServeListener(socket, httpapi.Listener{Monitoring: true}))
		})
	}
}

// url returns the URL under which this host reaches an HTTP listener.
func (l listener) url() string {
	u := url.URL{Scheme: "http", Host: l.socket.Addr().String()}
	if l.TLS {
		u.Scheme = "https"
	}
	if addr, ok := l.socket.Addr().(*net.TCPAddr); ok && addr.IP.IsUnspecified() {
		u.Host = net.JoinHostPort("localhost", strconv.Itoa(addr.Port))
	}
	return u.String()
}

func (l listener) unencryptedLogin() bool { return l.Login && !l.TLS && !l.Loopback }

func (b *Broker) logListener(protocol string, l listener) {
	log := b.log.With("protocol", protocol, "name", l.Name, "address", l.socket.Addr().String())
	log.Info("listening")
	if l.unencryptedLogin() {
		log.Warn("this listener is reachable from other hosts, and its traffic is not encrypted")
	}
	if _, exists := b.access.Image().User(access.AnonymousUser); l.Anonymous && !exists {
		log.Warn("this listener refuses anonymous clients until you run `queen user add ANONYMOUS`")
	}
}

// tlsConfig returns nil for a listener without TLS. clientAuth applies to listeners with login.
func (b *Broker) tlsConfig(l listener, clientAuth tls.ClientAuthType, protocols ...string) *tls.Config {
	if !l.TLS {
		return nil
	}
	if needsCertificate(l.Listener) {
		clientAuth = tls.RequireAndVerifyClientCert
	} else if l.Anonymous {
		clientAuth = tls.NoClientCert
	}
	return b.credentials.tls.Config(clientAuth, protocols...)
}
