package cluster

import (
	"slices"

	"queenmq/queen/internal/health"
	"queenmq/store"
)

// DrainsOutbox reports whether this broker has the lowest id among the live brokers.
// Degraded brokers come last. While the membership or a state changes, two brokers may both report true.
func (b *Registry) DrainsOutbox() bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	now := b.health.Now()
	others := slices.DeleteFunc(slices.Clone(b.live), func(r store.BrokerRow) bool { return r.ID == b.self })
	return drainsOutbox(b.self, now.State, others, now.Peers)
}

func drainsOutbox(self int32, state health.State, others []store.BrokerRow, peers map[int32]health.Peer) bool {
	if state != health.Degraded {
		return !slices.ContainsFunc(others, func(r store.BrokerRow) bool { return r.ID < self && peers[r.ID].State != health.Degraded })
	}
	// A broker that does not see this one's state would wait for it.
	unaware := func(r store.BrokerRow) bool {
		return peers[r.ID].RoundTrip == 0 || r.Endpoints != nil && len(r.Endpoints.Unreachable) > 0
	}
	serving := func(r store.BrokerRow) bool { return peers[r.ID].State == health.Serving }
	replaced := slices.ContainsFunc(others, serving) && !slices.ContainsFunc(others, unaware)
	return !replaced && !slices.ContainsFunc(others, func(r store.BrokerRow) bool { return r.ID < self })
}
