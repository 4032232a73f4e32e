package cluster

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/healthwatch"
	"queenmq/store"
)

const (
	// heartbeatInterval is the time between heartbeats. A broker that misses five is considered dead.
	heartbeatInterval = time.Second
	// roundTimeout leaves time for a second attempt on another connection before the heartbeat expires.
	roundTimeout = 3 * time.Second
)

var databaseClock = store.Query[struct{}, time.Time]("database_clock")

// Run sends heartbeats and rebalances slots until ctx is done.
func (b *Registry) Run(ctx context.Context) {
	t := time.NewTicker(heartbeatInterval)
	defer t.Stop()
	defer func() { close(*b.nextRound.Load()) }()
	logError := dbcall.ErrorLogger(b.log, "heartbeat")
	for timeout := roundTimeout; ; {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		case <-b.stale:
		}
		began := time.Now()
		done := b.nextRound.Swap(new(make(chan struct{})))
		call, cancel := context.WithTimeout(ctx, timeout)
		err := b.Round(call)
		cancel()
		close(*done)
		timeout = roundTimeout
		if time.Since(began) > roundTimeout/2 {
			timeout = store.BrokerDeadAfter // writes need a heartbeat, and commits may only be slow
		}
		if err != nil && ctx.Err() == nil {
			logError(err)
		}
	}
}

// SlotsChanged makes Run read the slots now. Until it has, the groups of a slot with a new epoch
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
	b.refreshMu.Lock()
	defer b.refreshMu.Unlock()
	b.mu.RLock()
	resigned, draining := b.resigned, b.draining
	b.mu.RUnlock()
	if draining { // in every round, because a heartbeat from before Drain may arrive late
		if err := b.db.ExpireHeartbeat(ctx, b.selfID(), b.cfg.Instance); err != nil {
			return err
		}
	} else if resigned {
		return nil
	}
	if err := b.renew(ctx); err != nil {
		b.health.Failed(err)
		return err
	}
	return b.rebalance(ctx)
}

// renew sends a heartbeat and reloads the membership. The caller holds refreshMu.
func (b *Registry) renew(ctx context.Context) error {
	if err := b.db.SyncVersions(ctx); err != nil {
		return err
	}
	began := time.Now()
	clock, err := databaseClock(ctx, b.db, struct{}{})
	if err != nil {
		return err
	}
	roundTrip := time.Since(began)
	b.health.Observe(func(f *health.Facts) {
		if began.Sub(b.sampled) >= heartbeatInterval*9/10 { // extra rounds must not shorten the period of the samples
			b.sampled = began
			copy(f.RoundTrips[1:], f.RoundTrips[:])
		}
		f.RoundTrips[0] = roundTrip
	})
	if b.health.Now().StayOut {
		return healthwatch.ErrNoHeartbeat
	}
	if err := b.heartbeat(ctx); err != nil {
		return err
	}
	b.health.Committed(began, clock[0])
	if epoch := b.db.Incarnation().Epoch; epoch != b.epoch || b.health.Now().State == health.Unavailable {
		if b.epoch != 0 {
			b.reconnected = time.Now()
		}
		b.epoch = epoch
	}
	if err := b.loadMembership(ctx); err != nil {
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
	b.health.Renewed(others)
	return nil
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
