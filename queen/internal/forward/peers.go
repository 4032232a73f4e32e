package forward

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	membershipEvery = 250 * time.Millisecond
	checkEvery      = 2 * time.Second
	// dialTimeout includes the time that the other broker needs to learn a new broker's peer key.
	dialTimeout = 3 * time.Second
	// unreachableAfter is how long dialing must fail before a peer is reported as unreachable. A dead broker's
	// heartbeat expires sooner, so only live brokers are reported.
	unreachableAfter = 2 * store.BrokerDeadAfter
	// unlistedMax is how long calls stay in flight at a broker whose heartbeat has expired. After an outage of
	// PostgreSQL, every broker's heartbeat is expired for a moment.
	unlistedMax = 2 * time.Second
	// droppedMax is how long a silent broker is dialed after the cluster has dropped it. A dropped broker that responds
	// keeps its connection, because it may regain PostgreSQL while this one has lost it.
	droppedMax = time.Hour
)

var redial = delay.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}

// view is an immutable snapshot of the other brokers to which this broker connects.
type view struct {
	self    int32
	spread  bool    // see cluster.Spreads
	linked  []*peer // the brokers that exchange health reports
	peers   []*peer // the subset of linked that takes part in forwarding
	dropped []*peer // the brokers that are no longer listed, and have not shut down
}

// peer is one process of another broker, identified by its broker id and its peer key.
type peer struct {
	queentype.Broker
	link        atomic.Pointer[peerlink.Client] // the latest connection; nil until the first succeeds
	unreachable atomic.Bool

	// Owned by followMembership:
	listedAt time.Time // zero once its calls have been ended
	seenAt   time.Time // when it was last listed, or responded
	stop     context.CancelFunc
}

func (p *peer) ready() bool {
	link := p.link.Load()
	return link != nil && link.Ready()
}

// healthOf returns the health of the other members, of the dropped brokers, and of those that have introduced themselves.
func (r *Router) healthOf(members []int32) map[int32]health.Peer {
	v, all := r.view.Load(), make(map[int32]health.Peer, len(members))
	for _, id := range members {
		all[id] = health.Peer{}
	}
	for _, p := range v.linked {
		if slices.Contains(members, p.ID) {
			all[p.ID] = p.health()
		}
	}
	unlisted := slices.Clone(v.dropped)
	for p := range r.introduced.Range {
		unlisted = append(unlisted, p.(*peer))
	}
	for i, p := range unlisted { // a member may have its id by now
		dropped := p.health()
		dropped.Dropped = true
		all[int32(-1-i)] = dropped
	}
	return all
}

// health judges the peer from its connection and its last report.
func (p *peer) health() health.Peer {
	link := p.link.Load()
	out := health.Peer{Reached: link != nil}
	switch {
	case link == nil:
	case link.Status() == peerlink.Draining:
		out.State = health.Stopping
	case !link.Responds():
	default:
		out.Report = health.Decode(link.Report())
	}
	return out
}

// stopped reports whether the peer has shut down, and has replied to all calls.
func (p *peer) stopped() bool {
	link := p.link.Load()
	return link != nil && link.Status() == peerlink.Draining && isClosed(link.Done())
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func exchangesHealth(b queentype.Broker) bool {
	return cluster.Forwards(b) || b.Endpoints != nil && b.Endpoints.Forwarding == cluster.HealthOnly
}

// followMembership keeps the view current until ctx ends.
func (r *Router) followMembership(ctx context.Context, dial Dialer) {
	var known []*peer
	for ; ctx.Err() == nil; delay.Sleep(ctx, membershipEvery) {
		c, now := r.cfg.Brokers.Cluster(), time.Now()
		v := &view{self: c.Self, spread: cluster.Spreads(c)}
		for _, b := range c.Brokers {
			if b.ID == c.Self || !exchangesHealth(b) {
				continue
			}
			i := slices.IndexFunc(known, func(p *peer) bool { return p.ID == b.ID && p.Endpoints.PeerKey == b.Endpoints.PeerKey })
			if i < 0 {
				ctx, stop := context.WithCancel(ctx)
				p := &peer{Broker: b, stop: stop}
				i, known = len(known), append(known, p)
				r.running.Go(func() { r.stayConnected(ctx, p, dial) })
			}
			known[i].listedAt, known[i].seenAt = now, now
			v.linked = append(v.linked, known[i])
			if cluster.Forwards(b) {
				v.peers = append(v.peers, known[i])
			}
		}
		for _, p := range known {
			if p.health().State != health.Unknown {
				p.seenAt = now
			}
			switch {
			case slices.Contains(v.linked, p):
			case p.stopped() || p.link.Load() == nil || now.Sub(p.seenAt) >= droppedMax || p.replacedBy(v.linked):
				p.stop()
			default:
				p.endCalls(now)
				v.dropped = append(v.dropped, p)
			}
		}
		r.view.Store(v)
		known = slices.Concat(v.linked, v.dropped)
	}
}

// endCalls fails the calls in flight at a dropped peer, unless it is shutting down and so will finish them. Afterwards,
// stayConnected connects again.
func (p *peer) endCalls(now time.Time) {
	if link := p.link.Load(); !p.listedAt.IsZero() && now.Sub(p.listedAt) >= unlistedMax && link.Status() != peerlink.Draining {
		p.listedAt = time.Time{}
		_ = link.Close()
	}
}

// replacedBy reports whether another process is listed at the peer's address, or the same process under a new id.
func (p *peer) replacedBy(listed []*peer) bool {
	return slices.ContainsFunc(listed, func(other *peer) bool { return other.PeerAddr == p.PeerAddr })
}

// stayConnected connects to a peer and reconnects after each failure, until ctx ends or the peer shuts down.
func (r *Router) stayConnected(ctx context.Context, p *peer, dial Dialer) {
	log := r.cfg.Log.With("broker", p.ID, "address", p.PeerAddr)
	for failures, since := 0, time.Now(); ctx.Err() == nil; failures++ {
		link, err := connect(ctx, p, dial)
		if err == nil {
			p.link.Store(link)
			reported := p.unreachable.Swap(false)
			if reported {
				log.Info("another broker is reachable again")
			}
			<-link.Done()
			log.Debug("the connection to another broker has ended", "reason", link.Close())
			if link.Status() == peerlink.Draining {
				return
			}
			failures, since = 0, time.Now()
		} else if time.Since(since) > unreachableAfter && !p.unreachable.Load() && slices.Contains(r.view.Load().linked, p) && ctx.Err() == nil {
			p.unreachable.Store(true)
			log.Warn("cannot reach another broker, so HTTP queues are slower; check its --peer-addr and the firewall", "error", err)
		}
		delay.Sleep(ctx, redial.Delay(failures))
	}
}

func connect(ctx context.Context, p *peer, dial Dialer) (*peerlink.Client, error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	nc, err := dial(dialing, p.Broker, cluster.ForwardProtocol)
	if err != nil {
		return nil, err
	}
	return peerlink.Connect(ctx, nc)
}

// runChecks periodically measures this broker's CPU load and calls register, until ctx ends. A broker without peers
// makes no SQL call.
func (r *Router) runChecks(ctx context.Context) {
	var cpu load
	for ; ctx.Err() == nil; delay.Sleep(ctx, checkEvery) {
		busy := cpu.observe(time.Now(), r.usedPerCPU())
		call, cancel := context.WithTimeout(ctx, checkEvery)
		if len(r.view.Load().linked) > 0 {
			r.register(call, busy)
		}
		cancel()
	}
}

// register stores in PostgreSQL whether this broker is busy and which peers it cannot reach, if either has changed. The
// other brokers route by the busy flag, and `queen doctor` reports the unreachable peers.
func (r *Router) register(ctx context.Context, busy bool) {
	var ids []int32
	for _, p := range r.view.Load().linked {
		if p.unreachable.Load() {
			ids = append(ids, p.ID)
		}
	}
	c := r.cfg.Brokers.Cluster()
	for _, b := range c.Brokers {
		if b.ID == c.Self && b.Endpoints != nil && (busy != b.Endpoints.Busy || !slices.Equal(ids, b.Endpoints.Unreachable)) {
			_ = r.cfg.Brokers.SetForwarding(ctx, busy, ids) // after a failure, the next check tries again
		}
	}
}
