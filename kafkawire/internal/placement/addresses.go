package placement

import (
	"fmt"
	"hash/crc32"
	"slices"

	"queenmq/queen/queentype"
)

// SameAddress reports whether clients cannot tell two brokers apart.
func SameAddress(a, b queentype.Broker) bool {
	return a.HasAddress() && a.Host == b.Host && a.Port == b.Port
}

// SharesAddress reports whether another of the brokers advertises b's address. If they have the same peer address
// too, the other is b's predecessor, whose heartbeat has yet to expire.
func SharesAddress(b queentype.Broker, brokers []queentype.Broker) bool {
	return slices.ContainsFunc(brokers, func(other queentype.Broker) bool {
		return other.ID != b.ID && SameAddress(b, other) && (b.PeerAddr == "" || other.PeerAddr != b.PeerAddr)
	})
}

// OnePerAddress returns the cluster with one broker for each advertised address. KafkaJS and librdkafka keep one
// connection and one id for an address, and silently skip the partitions of its other ids.
//
// The id of a shared address stays the same while its brokers come and go, because a change can stop a KafkaJS
// consumer. wasShared keeps that id when this broker is the last one left.
func OnePerAddress(cl queentype.Cluster, wasShared bool) queentype.Cluster {
	out := cl
	out.Brokers = make([]queentype.Broker, 0, len(cl.Brokers))
	for _, b := range cl.Brokers {
		self := b.ID == cl.Self
		if SharesAddress(b, cl.Brokers) || self && wasShared && len(Brokers(cl)) == 1 {
			b.ID = addressID(b, Brokers(cl))
		}
		at := slices.IndexFunc(out.Brokers, func(listed queentype.Broker) bool { return SameAddress(b, listed) })
		if at < 0 {
			at, out.Brokers = len(out.Brokers), append(out.Brokers, b)
		} else if !isDegraded(b) {
			out.Brokers[at].State = b.State
		}
		if self {
			out.Self = out.Brokers[at].ID
		}
	}
	return out
}

// addressID returns the id of a shared address. Brokers of all versions must agree on it.
//
// A cluster's only address has id 1, as its first broker had before the others joined. Any other id has nine digits,
// to differ from those of brokers. It is below 2^30, because clients derive the id of a coordinator's connection from it.
func addressID(b queentype.Broker, all []queentype.Broker) int32 {
	if !slices.ContainsFunc(all, func(other queentype.Broker) bool { return !SameAddress(b, other) }) {
		return 1
	}
	return 100_000_000 + int32(crc32.ChecksumIEEE(fmt.Appendf(nil, "%s:%d", b.Host, b.Port))%900_000_000)
}
