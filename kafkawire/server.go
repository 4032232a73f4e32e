package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/fetchsession"
	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/groupmetadata"
	"queenmq/kafkawire/internal/peerwatch"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Server serves the Kafka protocol. Create it with New. Shutdown waits for all of its
// goroutines.
type Server struct {
	cfg            Config // immutable after New
	engine         Engine
	admin          *admin.Service
	trusted        admin.Caller // for operations that were already authorized
	log            *slog.Logger
	apis           map[int16]*api // immutable after New
	metrics        *metrics
	requestMemory  *requestMemory
	responseMemory *responseMemory
	clientWarnings *logSampler // limits the warnings that bad clients can cause
	// unexpected limits the warnings about unmapped engine errors, which can recur with
	// every request.
	unexpected *logSampler

	creations   creations
	hidden      hiddenNames
	sessions    *fetchsession.Cache
	shareBudget *sharesession.Budget
	groups      *coordinator.Coordinator
	peers       *peerwatch.Watch
	owners      ownerHistory
	topicCache  *coordinator.TopicCache
	topicIDs    topicIDCache

	offsetsTopicRetryAt atomic.Int64 // when tryCreateOffsetsTopic may try again, in Unix seconds
	sharedListeners     sync.Map     // the names of the listeners whose address another broker has advertised too

	ctx  context.Context // ends with New's context or Shutdown's deadline, and aborts everything
	kill context.CancelFunc

	mu         sync.Mutex
	stopping   bool
	listeners  map[net.Listener]struct{}
	conns      map[*conn]struct{}
	perIP      map[string]int
	running    sync.WaitGroup
	background sync.WaitGroup // goroutines that end with ctx

	unusableLogged atomic.Pointer[time.Time] // see logUnusable
}

// New returns a server. When ctx ends, the server stops immediately. Use Shutdown to stop it
// gracefully.
func New(ctx context.Context, cfg Config) (*Server, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	visible := func(q queentype.Queue) bool { return cfg.lists(&q) }
	s := &Server{
		cfg:            cfg,
		engine:         cfg.Engine,
		log:            cfg.Logger,
		apis:           make(map[int16]*api),
		requestMemory:  newRequestMemory(cfg.InFlightBytesMax),
		responseMemory: newResponseMemory(&cfg),
		clientWarnings: newLogSampler(10, time.Minute),
		unexpected:     newLogSampler(10, time.Minute),
		topicCache:     coordinator.NewTopicCache(cfg.Engine, visible),
		sessions:       fetchsession.NewCache(cfg.SessionsMax, cfg.SessionPartitionsMax),
		shareBudget:    sharesession.NewBudget(cfg.ShareSessionsMax, cfg.SessionPartitionsMax),
		listeners:      make(map[net.Listener]struct{}),
		conns:          make(map[*conn]struct{}),
		perIP:          make(map[string]int),
	}
	s.admin = admin.New(admin.Config{Engine: cfg.Engine, Access: cfg.Access, Groups: s, PartitionsMax: cfg.PartitionsMax})
	s.trusted = admin.New(admin.Config{Engine: cfg.Engine, PartitionsMax: cfg.PartitionsMax}).As(ctx, nil)
	s.engine.FillOffsetsTopic(cfg.lists, groupmetadata.Value)
	for _, a := range apiTable(cfg) {
		if !a.security || cfg.Access != nil {
			s.apis[a.key] = &a
		}
	}
	s.ctx, s.kill = context.WithCancel(ctx)
	groups := cfg.Groups.coordinatorConfig(s.topicCache)
	groups.Store = cfg.Engine
	groups.Log = s.log
	s.groups = coordinator.Open(s.ctx, groups, cfg.Engine.Coordinator)
	s.metrics = newMetrics(s)
	s.peers = peerwatch.New(cfg.Engine.Cluster, cfg.PeerDial)
	s.background.Go(func() { s.peers.Run(s.ctx) })
	s.background.Go(func() { s.expireOffsets(s.ctx) })
	if cfg.Access != nil {
		s.background.Go(func() { s.closeRevoked(s.ctx) })
	}
	return s, nil
}

// Serve is ServeListener for an open plaintext listener.
func (s *Server) Serve(l net.Listener) error { return s.ServeListener(l, Listener{}) }

// ServeListener accepts connections until l fails or the server stops. In the second case it
// returns nil. It closes l, which must not be wrapped in TLS. Call it once for each port.
func (s *Server) ServeListener(l net.Listener, listener Listener) error {
	defer func() { _ = l.Close() }()
	if !listener.open() && s.cfg.Access == nil {
		return errors.New("kafkawire: a listener with TLS or SASL needs Config.Access")
	}
	if listener.Restricted && (listener.TLS == nil || listener.SASL) {
		return errors.New("kafkawire: Listener.Restricted needs TLS and no SASL")
	}
	s.mu.Lock()
	if s.stopping {
		s.mu.Unlock()
		return nil
	}
	s.listeners[l] = struct{}{}
	s.background.Go(func() { s.watchAddress(&listener) })
	s.running.Add(1)
	s.mu.Unlock()
	defer s.running.Done()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.listeners, l)
	}()
	defer context.AfterFunc(s.ctx, func() { _ = l.Close() })()

	pause := 5 * time.Millisecond
	for {
		nc, err := l.Accept()
		if err == nil {
			pause = 5 * time.Millisecond
			s.admit(nc, &listener)
			continue
		}
		s.mu.Lock()
		stopping := s.stopping
		s.mu.Unlock()
		if stopping || s.ctx.Err() != nil {
			return nil
		}
		var ne net.Error
		if !errors.As(err, &ne) || errors.Is(err, net.ErrClosed) {
			return fmt.Errorf("accept kafka connection: %w", err)
		}
		// The error may be temporary, such as running out of file descriptors.
		s.log.Warn("accepting a connection failed, trying again", "err", err, "pause", pause)
		delay.Sleep(s.ctx, pause)
		if s.ctx.Err() != nil {
			return nil
		}
		pause = min(2*pause, time.Second)
	}
}

// admit starts serving a connection, or closes it if a connection limit is reached.
func (s *Server) admit(nc net.Conn, listener *Listener) {
	host := hostOf(nc.RemoteAddr())
	s.mu.Lock()
	reason := ""
	switch {
	case s.stopping:
		reason = "shutting down"
	case len(s.conns) >= s.cfg.ConnectionsMax:
		reason = "ConnectionsMax reached"
	case s.perIP[host] >= s.cfg.ConnectionsPerIPMax:
		reason = "ConnectionsPerIPMax reached"
	}
	if reason != "" {
		s.mu.Unlock()
		_ = nc.Close()
		s.metrics.refused.Inc()
		s.clientWarnings.log(s.log, "connection refused", "remote", host, "reason", reason)
		return
	}
	c := newConn(s, nc, host, listener)
	s.metrics.accepted.Inc()
	s.conns[c] = struct{}{}
	s.perIP[host]++
	s.running.Add(1)
	s.mu.Unlock()

	go func() {
		defer s.running.Done()
		c.serve()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
		s.perIP[host]--
		if s.perIP[host] == 0 {
			delete(s.perIP, host)
		}
	}()
}

// Shutdown stops accepting connections and reading requests, responds to the requests in
// flight, and waits for all goroutines. If ctx ends first, it closes the connections and
// returns the cause. The batches that a producer with acks=0 has already sent are still read.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.stopping = true
	for l := range s.listeners {
		_ = l.Close()
	}
	for c := range s.conns {
		c.shutDown()
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() {
		s.running.Wait()
		close(done)
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
		s.kill()
		<-done
	}
	s.kill()
	s.groups.Close()
	s.background.Wait()
	return err
}

// releaseRequest frees the frame and the memory reservation of a finished request, as soon
// as no append reads the frame.
func (s *Server) releaseRequest(r *request) {
	for len(r.appends) > 0 && isDone(r.appends[0]) {
		r.appends = r.appends[1:]
	}
	release := func() {
		if r.frame != nil {
			frame.Recycle(r.frame)
			r.frame, r.body = nil, nil
		}
		s.requestMemory.release(&r.memory)
	}
	if len(r.appends) == 0 {
		release()
		return
	}
	// Adding to running is safe here, because the calling connection is still counted in it.
	s.running.Go(func() {
		for _, p := range r.appends {
			select {
			case <-p.Done():
			case <-s.ctx.Done():
				return
			}
		}
		release()
	})
}

func isDone(p *queentype.Pending) bool {
	select {
	case <-p.Done():
		return true
	default:
		return false
	}
}

// hostOf returns an address without its port.
func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return host
}
