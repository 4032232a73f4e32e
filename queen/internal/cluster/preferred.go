package cluster

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/google/uuid"
	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
)

// ForwardProtocol names the protocol of package forward, in TLS and in a broker's registration.
const ForwardProtocol = "queen-forward-1"

// IntroductionProtocol names in TLS the protocol with which a broker reports its health to one that cannot read its
// registration.
const IntroductionProtocol = "queen-introduction-1"

// HealthOnly is registered in place of ForwardProtocol by a broker that uses that protocol only to exchange its
// health state.
const HealthOnly = "health-only"

// Forwards reports whether a broker takes part in the forwarding of HTTP requests.
func Forwards(b queentype.Broker) bool {
	return b.Endpoints != nil && b.Endpoints.Forwarding == ForwardProtocol
}

// Spreads reports whether each queue has its own order of preference. Queues share commits only at one broker, so
// all prefer the lowest id, which also publishes the outbox. They are spread while that broker is short of CPU.
func Spreads(c queentype.Cluster) bool {
	first, _ := best(c, false, "")
	return Forwards(first) && first.Endpoints.Busy
}

// Preference ranks a broker for a queue. All brokers that speak ForwardProtocol must agree.
func Preference(spread bool, queue string, broker int32) uint64 {
	if !spread {
		return ^uint64(broker)
	}
	return mix(xxh3.HashString(queue) ^ mix(uint64(broker))) // rendezvous hashing
}

// Preferred returns the broker that serves a queue's HTTP requests, among those that this one reaches. It returns
// nil unless there are several.
func Preferred(c queentype.Cluster, queue string) (id *int32) {
	spread := Spreads(c)
	for _, self := range c.Brokers {
		if self.ID == c.Self && Forwards(self) {
			c.Brokers = slices.DeleteFunc(slices.Clone(c.Brokers), func(b queentype.Broker) bool { return slices.Contains(self.Endpoints.Unreachable, b.ID) })
		}
	}
	if b, candidates := best(c, spread, queue); candidates > 1 && Forwards(b) {
		return &b.ID
	}
	return nil
}

func best(c queentype.Cluster, spread bool, queue string) (best queentype.Broker, candidates int) {
	for _, b := range c.Brokers {
		if !Forwards(b) {
			continue
		}
		candidates++
		if b.State != "" && b.State != health.Serving.String() {
			continue
		}
		if !Forwards(best) || Preference(spread, queue, b.ID) > Preference(spread, queue, best.ID) {
			best = b
		}
	}
	return best, candidates
}

// MarkLease replaces the last two bytes of a new lease id with this broker's id.
func (b *Registry) MarkLease(lease uuid.UUID) uuid.UUID {
	binary.BigEndian.PutUint16(lease[14:], uint16(b.selfID()))
	return lease
}

// HasMark reports whether a broker has probably issued a lease, and so has it cached.
func HasMark(lease uuid.UUID, broker int32) bool {
	return binary.BigEndian.Uint16(lease[14:]) == uint16(broker)
}

// SetForwarding stores this broker's Endpoints.Busy and Endpoints.Unreachable.
func (b *Registry) SetForwarding(ctx context.Context, busy bool, unreachable []int32) error {
	return b.db.SetForwarding(ctx, b.selfID(), b.cfg.Instance, busy, unreachable)
}
