package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/rest"
	"queenmq/queen/schemaregistry"
)

// Broker is a running broker. Its methods are safe for concurrent use.
type Broker struct {
	cfg      Config
	settings Settings // a copy, so that the caller may reuse Config.Settings
	log      *slog.Logger
	metrics  *prometheus.Registry
	failed   chan error     // receives the error of a component that stopped unexpectedly
	opened   []component    // in startup order
	serving  bool           // whether startup completed
	running  sync.WaitGroup // the goroutines that Close awaits

	listeners   listeners
	credentials credentials
	schemas     *schemaregistry.Registry // nil without --schema-registry
	access      *access.Service
	registry    *registry.Service
	engine      *queen.Engine
	peer        *kafkawire.PeerIdentity

	// instance identifies this broker to the others. It is kept across attempts to open the
	// engine, so that a retry can reclaim the broker ID that an earlier attempt registered.
	instance uuid.UUID

	closeOnce    sync.Once
	closeTimeout time.Duration // set by Close
	closeErr     error         // set by Close
	closed       chan struct{} // closed after the last component
}

// component is something that must be closed at shutdown.
type component struct {
	name  string
	close func(context.Context) error
}

func (b *Broker) onClose(name string, f func(context.Context) error) {
	b.opened = append(b.opened, component{name, f})
}

// Start binds the ports, migrates the database and returns a broker that is serving. ctx limits
// only the startup: the broker runs until Close.
//
// After an error nothing is left running. If ctx ended first, and everything could be closed,
// the error matches ctx.Err().
func Start(ctx context.Context, cfg Config) (*Broker, error) {
	if (cfg.DatabaseURL == "") == (cfg.StartDatabase == nil) {
		return nil, errors.New("set either DatabaseURL or StartDatabase")
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	b := &Broker{
		cfg: cfg, settings: *cfg.Settings, log: cfg.Log, metrics: prometheus.NewRegistry(), instance: uuid.New(),
		failed: make(chan error, 1), closed: make(chan struct{}),
	}
	b.metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	err := b.open(ctx)
	if err == nil {
		b.serving = true
		return b, nil
	}
	interrupted := ctx.Err()
	closeErr := b.Close(context.WithoutCancel(ctx))
	if interrupted != nil && closeErr != nil {
		return nil, closeErr
	}
	return nil, errors.Join(interrupted, err, closeErr)
}

// open starts the components in dependency order.
func (b *Broker) open(ctx context.Context) error {
	// Bind before starting the database, so that a port conflict is reported immediately.
	// Connections are not accepted until the engine is open.
	if err := b.bindListeners(ctx); err != nil {
		return err
	}
	registration, err := b.registration()
	if err != nil {
		return err
	}
	if err := b.loadCredentials(ctx); err != nil {
		return err
	}
	if err := b.openSchemaRegistry(); err != nil {
		return err
	}
	if err := b.openDebug(ctx); err != nil {
		return err
	}

	url, kind := b.cfg.DatabaseURL, "external"
	if url != "" {
		err = b.useExternalDatabase()
	} else {
		kind = "managed"
		url, err = b.startDatabase(ctx)
	}
	if err != nil {
		return err
	}
	deadline := time.Now().Add(b.settings.DatabaseWait)
	db, err := b.connect(ctx, url, deadline)
	if err != nil {
		return err
	}
	if err := b.openAccess(ctx, db, deadline); err != nil {
		return err
	}
	if err := b.retryUnavailable(ctx, deadline, func() (err error) {
		b.engine, err = b.openEngine(ctx, db, registration)
		return err
	}); err != nil {
		return err
	}
	// Before the servers start, because a waiting client would create its topic with the defaults.
	if err := b.retryUnavailable(ctx, deadline, func() error { return b.createDeclared(ctx) }); err != nil {
		return err
	}
	b.registry = registry.New(db, b.access, b.log)
	if err := b.startServers(ctx, b.engine); err != nil {
		return err
	}
	b.watchWarnings(ctx, db)
	b.log.Info("ready", "kafka", b.listeners.kafka[0].socket.Addr(), "http", b.listeners.http[0].socket.Addr(), "broker", b.engine.Cluster().Self, "database", kind)
	return nil
}

// KafkaAddr returns the bound HOST:PORT of the first Kafka listener.
func (b *Broker) KafkaAddr() string { return b.listeners.kafka[0].socket.Addr().String() }

// HTTPAddr returns the bound HOST:PORT of the first HTTP listener.
func (b *Broker) HTTPAddr() string { return b.listeners.http[0].socket.Addr().String() }

// HTTPURL returns the URL of the first HTTP listener, such as http://127.0.0.1:6632. A wildcard
// host is replaced by localhost.
func (b *Broker) HTTPURL() string { return b.listeners.http[0].url() }

// RegistryURL returns the URL of the schema registry: that of the first listener of Config.RegistryAddr,
// or else HTTPURL with the path /registry.
func (b *Broker) RegistryURL() string {
	if len(b.listeners.registry) > 0 {
		return b.listeners.registry[0].url()
	}
	return b.HTTPURL() + rest.Path
}

// Engine returns the broker's engine. Calls to it need no login and bypass the ACLs. Close
// closes it.
func (b *Broker) Engine() *queen.Engine { return b.engine }

// Failed delivers one error if a listener or the broker's own database stops unexpectedly. The
// caller should then call Close. The channel is never closed.
func (b *Broker) Failed() <-chan error { return b.failed }

func (b *Broker) fail(err error) {
	select {
	case b.failed <- err:
	default: // an earlier failure is waiting
	}
}

// Close redirects group members to other brokers, finishes the requests in flight, and stops
// everything that Start started. When ctx ends or Settings.ShutdownTimeout passes, it aborts
// the remaining requests. Further calls wait for the first one and return its result.
func (b *Broker) Close(ctx context.Context) error {
	b.closeOnce.Do(func() {
		b.closeTimeout = b.settings.ShutdownTimeout
		if deadline, ok := ctx.Deadline(); ok {
			b.closeTimeout = min(b.closeTimeout, time.Until(deadline))
		}
		ctx, cancel := context.WithTimeout(ctx, b.settings.ShutdownTimeout)
		defer cancel()
		b.closeErr = b.closeComponents(ctx)
		close(b.closed)
		b.running.Wait()
	})
	return b.closeErr
}

// closeComponents closes the components in reverse order, continuing after errors.
func (b *Broker) closeComponents(ctx context.Context) error {
	var errs []error
	for i := len(b.opened) - 1; i >= 0; i-- {
		part := b.opened[i]
		start := time.Now()
		err := part.close(ctx)
		log := b.log.With("part", part.name, "took", time.Since(start).Round(time.Millisecond))
		if err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", part.name, err))
			log.Error("close failed", "error", err)
			continue
		}
		level := slog.LevelInfo
		if !b.serving { // keep the startup error easy to find
			level = slog.LevelDebug
		}
		log.Log(ctx, level, "closed")
	}
	return errors.Join(errs...)
}
