package cluster

import (
	"slices"

	"queenmq/queen/internal/health"
	"queenmq/store"
)

// DrainsOutbox reports whether this broker has the lowest id among the live brokers that
// support the outbox. Degraded brokers come last. While the membership changes, two brokers may both report true.
func (b *Registry) DrainsOutbox() bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	now := b.health.Now()
	return !slices.ContainsFunc(b.live, func(r store.BrokerRow) bool {
		peer := now.Peers[r.ID]
		switch {
		case !r.SupportsOutbox(), peer.State == health.Degraded && now.State != health.Degraded:
			return false
		case peer.State == health.Serving && now.State == health.Degraded:
			// The other broker takes over only if it sees this one's state. An older release does not, and measures no round trip.
			return r.ID < b.self || peer.RoundTrip > 0 && r.Endpoints != nil && !slices.Contains(r.Endpoints.Unreachable, b.self)
		}
		return r.ID < b.self
	})
}
