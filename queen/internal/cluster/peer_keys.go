package cluster

import (
	"maps"
	"time"

	"queenmq/store"
)

// peerKeyTrustedFor is how long a broker's key is trusted after the broker was last listed. A
// draining broker is no longer listed, but still forwards its clients' group requests. In
// a longer drain, those get the retriable NOT_COORDINATOR.
const peerKeyTrustedFor = time.Minute

// notePeerKeys records the keys of the live brokers. The caller holds mu.
func (b *Registry) notePeerKeys(live []store.BrokerRow) {
	now := time.Now()
	maps.DeleteFunc(b.peerKeys, func(_ string, listed time.Time) bool { return now.Sub(listed) > peerKeyTrustedFor })
	for _, r := range live {
		if r.Endpoints != nil && r.Endpoints.PeerKey != "" {
			b.peerKeys[r.Endpoints.PeerKey] = now
		}
	}
}

// TrustsPeerKey reports whether a fingerprint is the Endpoints.PeerKey of a broker that is live, or
// was within the last minute. That includes a draining broker, which Cluster omits.
func (b *Registry) TrustsPeerKey(fingerprint string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	_, known := b.peerKeys[fingerprint]
	return known
}
