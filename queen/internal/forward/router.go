// Package forward runs the pushes, pops and acks of a queue at one preferred broker, so that they share commits and
// caches as with a single broker. The engine creates a [Router]. A broker calls
// [Router.Start], and gives it the calls of its HTTP listener and the connections of its peers.
//
// Only the engine call is forwarded. The broker to which the client is connected does everything else: login, ACLs,
// quotas, parsing, the response and its metrics. So no client identity passes between brokers, and a peer can do
// nothing that its access to the database would not allow.
//
// The preference is only a hint: any broker can serve any call, because PostgreSQL decides the outcome. A call that
// certainly had no effect at the other broker runs locally. A call is never split between brokers, and the broker that
// receives it never forwards it again.
//
// The same connections carry each broker's health report, also between brokers that do not forward. A broker that cannot
// read the membership gets the reports of newer brokers by their introductions.
package forward

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/budget"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
)

// Calls are the engine's methods that can run at another broker. Router implements them too.
type Calls interface {
	Push(context.Context, []queentype.Message) []queentype.Pushed
	Pop(context.Context, queentype.PopRequest) ([]queentype.Popped, error)
	Ack(context.Context, []queentype.Ack) []queentype.Acked
	Transact(context.Context, queentype.Transaction) (queentype.Transacted, error)
	Release(context.Context, uuid.UUID)
}

// Config holds the parts of the engine that a Router needs.
type Config struct {
	Local     Calls
	Delivery  *delivery.Leases
	Log       *slog.Logger
	Registry  prometheus.Registerer
	Brokers   *cluster.Registry
	Health    *health.Watch
	Catalog   *catalog.Catalog
	Responses *reader.ResponseBudget
	Stopping  <-chan struct{} // closed when waiting pops must respond
}

// Dialer opens a connection to a broker, which must prove its key. With cluster.ForwardProtocol, that broker
// authenticates this one too, and passes the connection to Router.Serve. With cluster.IntroductionProtocol, it
// passes it to Router.ServeIntroduction.
type Dialer func(ctx context.Context, to queentype.Broker, protocol string) (net.Conn, error)

// Router runs each call here or at another broker. It is safe for concurrent use.
type Router struct {
	cfg     Config
	metrics metrics
	// Tests replace these:
	usedPerCPU func() time.Duration
	state      func() health.State
	stallMax   time.Duration

	// These are the memory budgets for calls from other brokers. Pops have their own, so that waiting pops cannot keep
	// out the pushes that would wake them.
	popMemory, writeMemory *budget.Budget

	view       atomic.Pointer[view]
	draining   atomic.Bool // set under mu
	introduced sync.Map    // its keys are the *peer of each connection in ServeIntroduction

	stop    context.CancelFunc // set by Start
	running sync.WaitGroup

	mu       sync.Mutex
	sessions sync.WaitGroup // Add is called only under mu, and only before draining is set
}

// New returns a Router that runs every call locally until Start.
func New(cfg Config) *Router {
	r := &Router{
		cfg: cfg, metrics: newMetrics(cfg.Registry), usedPerCPU: usedPerCPU, stallMax: time.Second,
		popMemory: budget.New(servedBytesMax, budget.FirstFit), writeMemory: budget.New(servedBytesMax, budget.FirstFit),
	}
	r.state = func() health.State { return cfg.Health.Now().State }
	r.view.Store(&view{})
	cfg.Health.SetPeerSource(r.healthOf)
	return r
}

// Start connects to the other brokers, until Close.
func (r *Router) Start(ctx context.Context, dial Dialer) {
	ctx, r.stop = context.WithCancel(context.WithoutCancel(ctx))
	r.running.Go(func() { r.followMembership(ctx, dial) })
	r.running.Go(func() { r.runChecks(ctx) })
	for _, row := range r.cfg.Brokers.Earlier() {
		r.running.Go(func() { r.introduce(ctx, row, dial) })
	}
}

// Drain makes this broker decline all further calls from other brokers, and sends their waiting pops back to them. This
// broker still forwards the calls of its own clients.
func (r *Router) Drain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.draining.Store(true)
	r.cfg.Health.Observe(func(f *health.Facts) { f.Stopping = true })
}

// Close drains the Router, and waits until the other brokers have all their replies or ctx ends. Call it only after
// Start, and after the last call through the Router has returned.
func (r *Router) Close(ctx context.Context) error {
	r.Drain()
	r.stop()
	r.running.Wait()
	drained := make(chan struct{})
	go func() { // ends when the listener closes the connections, at the latest
		r.sessions.Wait()
		close(drained)
	}()
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
