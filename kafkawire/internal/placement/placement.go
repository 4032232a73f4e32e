// Package placement decides which brokers, partitions, leaders and replicas Kafka clients see. Its
// functions are pure, so brokers with the same view of the cluster agree.
package placement

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"queenmq/queen/queentype"
)

// Brokers returns the live brokers that clients are told about: those with an address, or all
// if none has one. The result is never empty.
func Brokers(cl queentype.Cluster) []queentype.Broker {
	live := WithSelf(cl)
	if !slices.ContainsFunc(live, queentype.Broker.HasAddress) {
		return live
	}
	return slices.DeleteFunc(slices.Clone(live), func(b queentype.Broker) bool { return !b.HasAddress() })
}

// WithSelf returns the live brokers. This broker is always included.
func WithSelf(cl queentype.Cluster) []queentype.Broker {
	if slices.ContainsFunc(cl.Brokers, func(b queentype.Broker) bool { return b.ID == cl.Self }) {
		return cl.Brokers
	}
	return append([]queentype.Broker{{ID: cl.Self}}, cl.Brokers...)
}

// Fit returns the brokers that are not degraded, or all if there are none.
func Fit(live []queentype.Broker) []queentype.Broker {
	if fit := slices.DeleteFunc(slices.Clone(live), isDegraded); len(fit) > 0 {
		return fit
	}
	return live
}

func isDegraded(b queentype.Broker) bool { return b.State == "degraded" }

// Controller returns the fit broker with the lowest id. Clients need a controller for
// admin requests, although any broker can serve them.
func Controller(cl queentype.Cluster) int32 {
	id := int32(math.MaxInt32)
	for _, b := range Fit(Brokers(cl)) {
		id = min(id, b.ID)
	}
	return id
}

// Leaders returns the leader of each partition of a queue. Any broker serves any
// partition, so leaders only spread the clients over the fit brokers.
//
// It uses rendezvous hashing with bounded load: a partition goes to the broker with the
// highest hash that is still below its fair share. Shares of a topic differ by at most
// one partition, and few other partitions move when a broker joins or leaves.
func Leaders(q queentype.Queue, live []queentype.Broker) []int32 {
	live = Fit(live)
	ids := make([]int32, VisiblePartitions(q))
	share, extras := len(ids)/len(live), len(ids)%len(live)
	load := make([]int, len(live))
	seed := mix(binary.BigEndian.Uint64(q.TopicID[:8]) ^ binary.BigEndian.Uint64(q.TopicID[8:]))
	for number := range ids {
		best, highest := 0, uint64(0)
		for i, b := range live {
			hasCapacity := load[i] < share || load[i] == share && extras > 0
			if h := mix(seed ^ uint64(number)<<32 ^ uint64(uint32(b.ID))); hasCapacity && h >= highest {
				best, highest = i, h
			}
		}
		load[best]++
		if load[best] > share {
			extras--
		}
		ids[number] = live[best].ID
	}
	return ids
}

// mix spreads every bit of x over the whole word (the finalizer of splitmix64).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// VisiblePartitions returns the partition count that Kafka clients see. A queue created
// over HTTP has no partition until its first message, but a producer cannot write to
// such a topic. The engine creates partition 0 when a client first uses it.
func VisiblePartitions(q queentype.Queue) int { return max(q.Partitions, 1) }

// CheckPartition requires a partition number that Kafka clients can see.
func CheckPartition(q queentype.Queue, number int32) error {
	if number < 0 || int(number) >= VisiblePartitions(q) {
		return fmt.Errorf("%w: %s has no partition %d", queentype.ErrUnknownPartition, q.Name, number)
	}
	return nil
}
