package cluster

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/health"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

// HeartbeatTask is the name of the task that keeps a broker in the cluster.
const HeartbeatTask = "heartbeat"

const (
	// heartbeatInterval is the time between heartbeats. A broker that misses five is considered dead.
	heartbeatInterval = time.Second
	// stepTimeout limits a step of a round. It leaves time for a second attempt on another connection before the
	// heartbeat expires.
	stepTimeout = 3 * time.Second
)

// Task sends heartbeats and rebalances slots.
func (b *Registry) Task() task.Task {
	return task.Task{
		Name: HeartbeatTask, Every: heartbeatInterval, FixedRate: true, Wake: b.stale, Stopped: func() { close(*b.nextRound.Load()) },
		Round: func(ctx context.Context) error {
			done := b.nextRound.Swap(new(make(chan struct{})))
			defer close(*done)
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			b.cancelRound.Store(&cancel)
			err := b.round(ctx, stepTimeout)
			if ctx.Err() != nil {
				return task.ErrSkipped // see hurry
			}
			return err
		},
	}
}

// hurry keeps a round that waits for a commit from delaying the shutdown. The caller calls stop once it holds refreshMu,
// or later.
func (b *Registry) hurry() (stop func() bool) {
	return time.AfterFunc(stepTimeout, func() {
		if cancel := b.cancelRound.Load(); cancel != nil {
			(*cancel)()
		}
	}).Stop
}

// SlotsChanged makes the task read the slots now. Until it has, the groups of a slot with a new epoch
// cannot commit.
func (b *Registry) SlotsChanged() {
	select {
	case b.stale <- struct{}{}:
	default:
	}
}

// Refresh waits for a new round, or until ctx ends. Concurrent callers share the round.
func (b *Registry) Refresh(ctx context.Context) {
	done := b.nextRound.Load()
	b.SlotsChanged()
	select {
	case <-*done:
	case <-ctx.Done():
	}
}

// Round sends a heartbeat, reloads the membership and rebalances the slots. Slots owned
// after a successful heartbeat stay owned for store.BrokerDeadAfter.
func (b *Registry) Round(ctx context.Context) error {
	return b.round(ctx, math.MaxInt64)
}

// round is Round with a timeout for each step. A step that commits gets longer while commits are slow or unconfirmed,
// because no write is sent until one has succeeded.
func (b *Registry) round(ctx context.Context, timeout time.Duration) error {
	b.refreshMu.Lock()
	defer b.refreshMu.Unlock()
	b.mu.RLock()
	resigned, draining := b.resigned, b.draining
	b.mu.RUnlock()
	commitTimeout := max(timeout, 3*b.health.Now().HeartbeatAge)
	if draining { // in every round, because a heartbeat from before Drain may arrive late
		expire := func(ctx context.Context) error { return b.db.ExpireHeartbeat(ctx, b.selfID(), b.cfg.Instance) }
		if err := within(ctx, commitTimeout, expire); err != nil {
			return err
		}
	} else if resigned {
		return nil
	}
	if err := b.renew(ctx, timeout, commitTimeout); err != nil {
		b.health.Failed(err)
		return err
	}
	return within(ctx, commitTimeout, b.rebalance)
}

func within(ctx context.Context, timeout time.Duration, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return step(ctx)
}

// renew sends a heartbeat and reloads the membership. The caller holds refreshMu.
func (b *Registry) renew(ctx context.Context, timeout, commitTimeout time.Duration) error {
	if err := within(ctx, timeout, b.db.SyncVersions); err != nil {
		return err
	}
	began, clock, err := b.readClock(ctx, timeout)
	if err != nil {
		return err
	}
	if err := within(ctx, commitTimeout, b.heartbeat); err != nil {
		return err
	}
	commitTime := time.Since(began)
	slow := commitTime >= health.SlowCommit
	if epoch := b.db.Incarnation().Epoch; epoch != b.epoch || b.health.Now().State == health.Unavailable || commitTime >= stepTimeout {
		if b.epoch != 0 {
			b.reconnected = time.Now()
		}
		b.epoch = epoch
	}
	if slow && !b.isResigned() {
		// Without this, a heartbeat would reach twice the commit time in age, and expire at a commit time of 2.5 s.
		began, clock, err = b.readClock(ctx, timeout)
		if err == nil {
			err = within(ctx, timeout, b.extend)
		}
		if err != nil {
			return err
		}
	}
	b.health.Committed(began, clock)
	if err := within(ctx, timeout, b.loadMembership); err != nil {
		return err
	}
	var others []int32
	b.mu.Lock()
	b.leaseExpiry = began.Add(store.BrokerDeadAfter)
	for _, r := range b.live {
		if r.ID != b.self && r.HasAddress() { // no client can move to an embedded engine
			others = append(others, r.ID)
		}
	}
	b.mu.Unlock()
	b.health.Renewed(commitTime, others)
	return nil
}

// readClock precedes each heartbeat. It returns the local time before its query, and the database's time. It fails if
// the broker must stay out of the cluster. The caller holds refreshMu.
func (b *Registry) readClock(ctx context.Context, timeout time.Duration) (began, clock time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	known := []uuid.UUID{b.cfg.Instance} // and the processes of the last membership
	b.mu.RLock()
	for _, r := range b.live {
		known = append(known, r.Instance)
	}
	b.mu.RUnlock()
	began = time.Now()
	reading, err := b.db.ReadClock(ctx, known)
	if err != nil {
		return began, clock, err
	}
	roundTrip := time.Since(began)
	b.health.Observe(func(f *health.Facts) {
		if began.Sub(b.sampled) >= heartbeatInterval*9/10 { // extra rounds must not shorten the period of the samples
			b.sampled = began
			copy(f.RoundTrips[1:], f.RoundTrips[:])
		}
		f.RoundTrips[0] = roundTrip
		if b.registrations != 0 && (b.registrations != reading.Registrations || reading.Joined) {
			f.Joined = began
		}
	})
	b.registrations = reading.Registrations
	if b.health.Now().StayOut {
		err = health.ErrNoHeartbeat
	}
	return began, reading.Now, err
}

// extend makes the heartbeat that has just committed count from now.
func (b *Registry) extend(ctx context.Context) error {
	extended, err := b.db.ExtendHeartbeat(ctx, b.selfID(), b.cfg.Instance)
	if err == nil && !extended {
		return health.ErrNoHeartbeat // the next round takes another id
	}
	return err
}

// withReconnecting adds to live the brokers that still respond, but have yet to reconnect after an outage.
// Otherwise the first broker to return would take all groups and partitions, and give them back a second later.
// The caller holds refreshMu and mu.
func (b *Registry) withReconnecting(live []store.BrokerRow) []store.BrokerRow {
	if time.Since(b.reconnected) >= health.ReconnectGrace {
		return live
	}
	peers := b.health.Now().Peers
	for _, known := range b.live {
		state := peers[known.ID].State
		listed := slices.ContainsFunc(live, func(r store.BrokerRow) bool { return r.ID == known.ID || r.Instance == known.Instance })
		if !listed && state != health.Unknown && state != health.CutOff && state != health.Stopping {
			live = append(live, known)
		}
	}
	slices.SortFunc(live, func(x, y store.BrokerRow) int { return int(x.ID - y.ID) })
	return live
}
