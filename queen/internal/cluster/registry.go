package cluster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Registry keeps this broker registered, tracks its live peers and holds its share of the
// coordinator slots. It is safe for concurrent use.
type Registry struct {
	callTimeout time.Duration
	db          *store.DB
	cfg         queentype.BrokerConfig
	log         *slog.Logger
	health      *health.Watch
	earlier     []store.BrokerRow

	stale       chan struct{}                      // capacity 1; asks the task for an early round
	nextRound   atomic.Pointer[chan struct{}]      // closed after the round that the task begins next
	cancelRound atomic.Pointer[context.CancelFunc] // of the round that the task began last
	serial      atomic.Int64                       // the last Fence.Serial assigned

	mu          sync.RWMutex
	self        int32
	live        []store.BrokerRow // ordered by id
	slots       [store.GroupSlots]store.SlotRow
	leaseExpiry time.Time // no other broker can take this broker's slots before then
	resigned    bool      // set by Drain and Resign
	draining    bool      // set from Drain until Resign

	peerKeys map[string]time.Time // by fingerprint: when its broker was last listed; guarded by mu

	refreshMu     sync.Mutex // serializes Round and Resign, and guards the fields below
	epoch         int32      // the database epoch of the last heartbeat
	sampled       time.Time  // when the newest sample of the round trip was added
	reconnected   time.Time  // the first heartbeat after the last outage
	registrations int64      // the cluster's count, as last read
}

// Config holds the dependencies and settings of a Registry.
type Config struct {
	DB          *store.DB              // stores registrations and slots
	Log         *slog.Logger           // receives heartbeat failures
	Health      *health.Watch          // receives the results of heartbeats
	Broker      queentype.BrokerConfig // the identity to register
	CallTimeout time.Duration          // timeout of SoleBroker and of calls for group records
}

// Open registers this broker and claims its share of the unowned slots.
func Open(ctx context.Context, cfg Config) (*Registry, error) {
	b := &Registry{callTimeout: cfg.CallTimeout, db: cfg.DB, cfg: cfg.Broker, log: cfg.Log, health: cfg.Health, stale: make(chan struct{}, 1)}
	b.nextRound.Store(new(make(chan struct{})))
	b.peerKeys = map[string]time.Time{}
	if b.cfg.Instance == uuid.Nil {
		b.cfg.Instance = uuid.New()
	}
	var err error
	b.earlier, err = b.db.RegisteredBrokers(ctx) // first, because the registration may take over an expired row
	if err != nil {
		return nil, fmt.Errorf("register this broker: %w", err)
	}
	if err := b.register(ctx, b.cfg.ID); err != nil {
		return nil, err
	}
	if err := b.Round(ctx); err != nil {
		return nil, fmt.Errorf("claim group coordinator slots: %w", err)
	}
	return b, nil
}

func (b *Registry) register(ctx context.Context, wanted int32) error {
	id, err := b.db.Register(ctx, store.BrokerRow{
		Instance: b.cfg.Instance, Host: b.cfg.Host, Port: b.cfg.Port, PeerAddr: b.cfg.PeerAddr, Version: b.cfg.Version,
		Endpoints: b.cfg.Endpoints,
	}, wanted, b.cfg.Predecessor)
	if err != nil {
		return fmt.Errorf("register this broker: %w", err)
	}
	b.mu.Lock()
	b.self = id
	b.mu.Unlock()
	return nil
}

// loadMembership reads the slot owners and then the live brokers. In the other order, a broker that
// resigns between the reads would still be listed, and rebalance would assign its slots back to it.
func (b *Registry) loadMembership(ctx context.Context) error {
	slots, err := b.db.Slots(ctx)
	if err != nil {
		return err
	}
	live, err := b.db.LiveBrokers(ctx)
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.live, b.slots = b.withReconnecting(live), slots
	b.notePeerKeys(b.live)
	b.mu.Unlock()
	return nil
}

// rebalance applies slotMoves.
func (b *Registry) rebalance(ctx context.Context) error {
	b.mu.Lock()
	moves := map[uuid.UUID]map[int]uuid.UUID{} // by the instance in whose name they are made
	for slot, to := range slotMoves(b.cfg.Instance, &b.slots, slotCandidates(b.live)) {
		from := b.cfg.Instance
		switch owner := b.slots[slot].Owner; {
		case owner == b.cfg.Instance:
			b.slots[slot].Owner = uuid.Nil // stop coordinating first: the call's outcome may be unknown
		case slices.ContainsFunc(b.live, func(r store.BrokerRow) bool { return r.Instance == owner }):
			from = owner // it has no address, so clients cannot use the slot until it moves
		}
		if moves[from] == nil {
			moves[from] = map[int]uuid.UUID{}
		}
		moves[from][slot] = to
	}
	b.mu.Unlock()
	if len(moves) == 0 {
		return nil
	}
	for from, owners := range moves {
		moved, err := b.db.AssignSlots(ctx, from, owners)
		if err != nil {
			return err
		}
		b.log.Debug("reassigned group coordinator slots", "slots", moved)
	}
	return b.loadMembership(ctx)
}

// Drain permanently hands this broker's slots to the other brokers. They stop listing it, but
// still expect its writes. It keeps tracking the coordinators until Resign.
func (b *Registry) Drain(ctx context.Context) error {
	b.mu.Lock()
	b.resigned, b.draining = true, true
	b.mu.Unlock()
	b.health.Observe(func(f *health.Facts) { f.Stopping = true })
	defer b.hurry()()
	return dbcall.Wrap("hand over consumer groups", b.Round(ctx))
}

// Resign unregisters this broker and hands its groups to the other brokers, so that
// members need not wait for a timeout. The engine keeps serving. Close also resigns.
func (b *Registry) Resign(ctx context.Context) error {
	b.mu.Lock()
	b.resigned, b.draining = true, false
	b.mu.Unlock()
	defer b.health.Observe(func(f *health.Facts) { f.Stopping, f.Resigned = true, true })
	defer b.hurry()()
	b.refreshMu.Lock()
	defer b.refreshMu.Unlock()
	err := b.db.Unregister(ctx, b.selfID(), b.cfg.Instance)
	if err == nil {
		err = b.loadMembership(ctx)
	}
	if err == nil {
		err = b.rebalance(ctx)
	}
	if errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown) {
		b.log.Warn("could not unregister this broker; its groups will move when its heartbeat expires", "error", err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("unregister this broker: %w", err)
	}
	return nil
}

// Coordinator returns the coordinator of a consumer group, from the cached view.
func (b *Registry) Coordinator(group string) queentype.Coordination {
	slot := slotOf(group)
	b.mu.RLock()
	defer b.mu.RUnlock()
	s := b.slots[slot]
	c := queentype.Coordination{Fence: store.Fence{Slot: slot, Epoch: s.Epoch}, Broker: queentype.Broker{ID: -1, Port: -1}}
	c.InDoubt = !time.Now().Before(b.leaseExpiry)
	c.Outage = c.InDoubt && b.health.Now().Outage
	if s.Owner == b.cfg.Instance && !b.resigned {
		c.Mine = !c.InDoubt
		c.Broker, c.Known = queentype.Broker{ID: b.self, Host: b.cfg.Host, Port: b.cfg.Port, Endpoints: b.cfg.Endpoints}, !c.InDoubt
		return c
	}
	for _, r := range b.live {
		if r.Instance == s.Owner && r.Instance != b.cfg.Instance {
			c.Broker, c.Known = queentype.Broker{ID: r.ID, Host: r.Host, Port: r.Port, PeerAddr: r.PeerAddr, Endpoints: r.Endpoints}, !c.InDoubt
		}
	}
	return c
}

// AssignSerial numbers a fenced write in arrival order, so that a delayed write cannot
// overwrite a later one.
//
// Raising the slot's epoch after a lost response would also fence the delayed write, but
// would reload every group in the slot.
func (b *Registry) AssignSerial(fence store.Fence) store.Fence {
	if fence.Epoch != 0 {
		fence.Serial = b.serial.Add(1)
	}
	return fence
}

// heartbeat records that this broker is alive. If its id was reassigned, for example
// during a long pause, it registers again under a new id.
func (b *Registry) heartbeat(ctx context.Context) error {
	if b.isResigned() {
		return nil
	}
	self := b.selfID()
	ok, err := b.db.Heartbeat(ctx, self, b.cfg.Instance)
	if ok || err != nil {
		return err
	}
	if err := b.register(ctx, -1); err != nil {
		return err
	}
	if err := b.loadMembership(ctx); err != nil {
		return err
	}
	b.log.Warn("this broker lost its id and took another", "id", b.selfID(), "was", self, "cause", b.idLossCause(self))
	return nil
}

// Instance identifies this process.
func (b *Registry) Instance() uuid.UUID { return b.cfg.Instance }

// Earlier returns the registrations from just before this broker's own, including the expired ones.
func (b *Registry) Earlier() []store.BrokerRow { return b.earlier }

func (b *Registry) selfID() int32 {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.self
}

func (b *Registry) isResigned() bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.resigned
}

// idLossCause explains for the log why this broker no longer has id.
func (b *Registry) idLossCause(id int32) string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for _, r := range b.live {
		if r.ID == id && r.Instance != b.cfg.Instance {
			return fmt.Sprintf("the broker at %s:%d has it: it was started with this broker's identity, or this broker sent no heartbeat for more than %v",
				r.Host, r.Port, store.BrokerDeadAfter)
		}
	}
	return "its registration was deleted, and no other broker has the id"
}

// Alone reports whether the last refresh found at most one live broker.
func (b *Registry) Alone() bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return len(b.live) <= 1 && !b.draining // live omits a draining broker
}

// Draining reports whether this broker still serves requests, although the others no longer list it.
func (b *Registry) Draining() bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.draining
}

// Maintains reports whether this broker runs a partition's background work, by rendezvous
// hashing. While the membership changes, two brokers may both report true.
func (b *Registry) Maintains(partition int64) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	weight := func(broker int32) uint64 { return mix(uint64(partition)<<20 ^ uint64(uint32(broker))) }
	mine := weight(b.self)
	for _, r := range b.live {
		if r.ID != b.self && weight(r.ID) > mine {
			return false
		}
	}
	return true
}

// Cluster returns the cached membership. It always includes this broker.
func (b *Registry) Cluster() queentype.Cluster {
	b.mu.RLock()
	defer b.mu.RUnlock()
	inc := b.db.Incarnation()
	c := queentype.Cluster{ID: base64.RawURLEncoding.EncodeToString(inc.ClusterID[:]), Self: b.self, Epoch: inc.Epoch}
	slots := make(map[uuid.UUID]int, len(b.live))
	for _, s := range b.slots {
		slots[s.Owner]++
	}
	seen := false
	for _, r := range b.live {
		c.Brokers = append(c.Brokers, queentype.Broker{ID: r.ID, Host: r.Host, Port: r.Port, PeerAddr: r.PeerAddr, Endpoints: r.Endpoints, Slots: slots[r.Instance]})
		seen = seen || r.ID == b.self
	}
	if !seen { // a broker with a late heartbeat still serves clients
		c.Brokers = append(c.Brokers, queentype.Broker{ID: b.self, Host: b.cfg.Host, Port: b.cfg.Port, Endpoints: b.cfg.Endpoints})
	}
	now := b.health.Now()
	for i := range c.Brokers {
		report := now.Report
		if id := c.Brokers[i].ID; id != b.self {
			report = now.Peers[id].Report
		}
		c.Brokers[i].State, c.Brokers[i].Cause = report.State.String(), report.Cause.String()
	}
	return c
}

// SoleBroker asks PostgreSQL whether this is the only broker that can write. If so, it
// returns the registration state for later comparison. Otherwise it returns zero.
func (b *Registry) SoleBroker(ctx context.Context) (store.Registrations, error) {
	if !b.Alone() {
		return store.Registrations{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, b.callTimeout)
	defer cancel()
	r, others, err := b.db.Registrations(ctx, b.cfg.Instance)
	if err != nil {
		return store.Registrations{}, dbcall.Wrap("check for other brokers", err)
	}
	if others {
		return store.Registrations{}, nil
	}
	return r, nil
}

// FeatureLevel returns the cluster's feature level as last read.
func (r *Registry) FeatureLevel() int32 { return int32(r.db.FeatureLevel()) }
