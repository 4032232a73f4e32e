package cluster

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/google/uuid"
	"github.com/zeebo/xxh3"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// ForwardProtocol names the protocol of package forward, in TLS and in a broker's registration.
const ForwardProtocol = "queen-forward-1"

// Forwards reports whether a broker takes part in the forwarding of HTTP requests.
func Forwards(b queentype.Broker) bool {
	return b.Endpoints != nil && b.Endpoints.Forwarding == ForwardProtocol
}

// Preference ranks a broker for a queue, by rendezvous hashing. All brokers that speak ForwardProtocol must agree.
func Preference(queue string, broker int32) uint64 {
	return mix(xxh3.HashString(queue) ^ mix(uint64(uint32(broker))))
}

// Preferred returns the broker that serves a queue's HTTP requests while the others reach it. It returns nil
// unless several brokers take part.
func Preferred(c queentype.Cluster, queue string) (id *int32) {
	candidates := 0
	for _, b := range c.Brokers {
		if !Forwards(b) {
			continue
		}
		candidates++
		if id == nil || Preference(queue, b.ID) > Preference(queue, *id) {
			id = &b.ID
		}
	}
	if candidates < 2 {
		return nil
	}
	return id
}

// MarkLease replaces the last random bits of a new lease id with this broker's id.
func (b *Registry) MarkLease(lease uuid.UUID) uuid.UUID {
	binary.BigEndian.PutUint16(lease[14:], uint16(b.selfID()))
	return lease
}

// HasMark reports whether a broker has probably issued a lease, and so has it cached.
func HasMark(lease uuid.UUID, broker int32) bool {
	return binary.BigEndian.Uint16(lease[14:]) == uint16(broker)
}

// HeartbeatAge returns the time since the last successful round began.
func (b *Registry) HeartbeatAge() time.Duration {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return store.BrokerDeadAfter - time.Until(b.leaseExpiry)
}

type unreachableArgs struct {
	ID       int32
	Instance uuid.UUID
	Brokers  []int32
}

var setUnreachable = store.Query[unreachableArgs, struct{}]("broker_unreachable")

// SetUnreachable stores this broker's Endpoints.Unreachable.
func (b *Registry) SetUnreachable(ctx context.Context, brokers []int32) error {
	_, err := setUnreachable(ctx, b.db, unreachableArgs{b.selfID(), b.cfg.Instance, brokers})
	return err
}
