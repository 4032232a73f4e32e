package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/budget"
	"queenmq/queen/internal/forward"
	"queenmq/queen/internal/registry/rest"
	"queenmq/queen/queentype"
)

// Server serves the HTTP API. It starts no goroutines other than those of its
// http.Server.
type Server struct {
	// Immutable after New.
	cfg     Config
	engine  Engine
	router  forward.Calls
	admin   *admin.Service
	schemas *rest.Server // nil without a schema registry
	log     *slog.Logger
	metrics *metrics
	budget  *budget.Budget // of all request bodies in flight
	http    *http.Server
	origin  *http.CrossOriginProtection
	proxies proxies
	started time.Time
	// document returns the OpenAPI document, which is prepared on first use.
	document func() ([]byte, error)

	partitionQueues partitionQueues
	depthTotal      atomic.Pointer[depthTotal]

	heldByWaits atomic.Int64 // bytes of budget; see holdWhileWaiting

	closing atomic.Bool
	term    atomic.Pointer[context.Context] // of the newest connection
	probed  atomic.Pointer[time.Time]       // the latest readiness check
	parked  parked                          // long polls in progress, which Shutdown interrupts
}

// New returns a server for the engine and registers its metrics. Pushes, pops and acks go to router,
// which may run them at another broker.
func New(cfg Config, e Engine, router forward.Calls) *Server {
	cfg = cfg.withDefaults()
	s := &Server{
		cfg: cfg, engine: e, router: router, log: cfg.Logger,
		admin:   admin.New(admin.Config{Engine: e, Access: cfg.Access, Groups: cfg.Groups, Topics: cfg.Topics}),
		metrics: newMetrics(cfg.Registry),
		budget:  budget.New(cfg.InFlightBytesMax, budget.FirstFit),
		origin:  http.NewCrossOriginProtection(),
		proxies: newProxies(cfg),
		started: time.Now(),

		document: sync.OnceValues(func() ([]byte, error) { return withVersion(openAPIDocument, cfg.Version) }),
	}
	if cfg.Schemas != nil {
		s.schemas = rest.New(cfg.Schemas, rest.Broker{Version: cfg.Version, ClusterID: func() string { return e.Cluster().ID }})
	}
	s.http = &http.Server{
		Handler:           s.Handler(),
		ReadHeaderTimeout: cfg.ReadHeaderTimeout,
		IdleTimeout:       cfg.IdleTimeout,
		MaxHeaderBytes:    cfg.HeaderBytesMax,
		ErrorLog:          slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
		BaseContext:       listenerContext,
		ConnState: func(c net.Conn, state http.ConnState) {
			trackLogin(c, state)
			s.trackCertificate(c, state)
			s.metrics.connState(state)
		},
		ConnContext: s.connContext,
	}
	return s
}

// Handler returns the API as a handler for use in another HTTP server. That
// server is then responsible for the connection and header limits.
func (s *Server) Handler() http.Handler { return http.HandlerFunc(s.serve) }

// Serve accepts connections on l. After Shutdown it returns http.ErrServerClosed.
func (s *Server) Serve(l net.Listener) error {
	return s.ServeListener(l, Listener{})
}

// probeIntervalMax is the longest interval of a load balancer's checks that Drain recognizes.
const probeIntervalMax = 30 * time.Second

// Drain makes /readyz and /health return 503, and closes each connection after its next response.
// The server keeps serving. Drain reports whether something has checked those routes lately. If so,
// wait before Shutdown, so that a load balancer can stop sending requests.
func (s *Server) Drain() (probed bool) {
	s.closing.Store(true)
	last := s.probed.Load()
	return last != nil && time.Since(*last) < probeIntervalMax
}

// Shutdown makes /readyz return 503, stops accepting connections, ends long polls
// and waits for the other requests. If ctx ends first, it closes the remaining
// connections and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.closing.Store(true)
	s.parked.end(queentype.ErrClosing)
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	return err
}

// waiting returns the context for an engine call that may long-poll. It ends when the client
// disconnects, when Shutdown is called, or after wait plus RequestTimeout.
func (s *Server) waiting(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	ctx, end := context.WithTimeoutCause(ctx, wait+s.cfg.RequestTimeout, queentype.ErrTimedOut)
	ctx, cancel := context.WithCancelCause(ctx)
	leave := s.parked.enter(cancel)
	return ctx, func() { leave(); cancel(nil); end() }
}

// parked tracks the long polls in progress, so that Shutdown can cancel them.
type parked struct {
	mu    sync.Mutex
	ended error // set by Shutdown; later long polls are canceled at once
	waits map[*context.CancelCauseFunc]struct{}
}

func (p *parked) enter(cancel context.CancelCauseFunc) (leave func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended != nil {
		cancel(p.ended)
		return func() {}
	}
	if p.waits == nil {
		p.waits = make(map[*context.CancelCauseFunc]struct{})
	}
	p.waits[&cancel] = struct{}{}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.waits, &cancel)
	}
}

func (p *parked) end(why error) {
	p.mu.Lock()
	p.ended = why
	p.mu.Unlock()
	p.interrupt(why)
}

// interrupt cancels the long polls in progress.
func (p *parked) interrupt(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for cancel := range p.waits {
		(*cancel)(why)
	}
}
