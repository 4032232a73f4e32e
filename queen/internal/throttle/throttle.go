// Package throttle enforces byte rates. Create a [Meter], call [Meter.Charge] after each
// transfer, and pause the client for the time it returns.
//
// Each key has a token bucket that holds one second of its rate and can go into debt, so a
// transfer of any size succeeds and is paid for afterwards.
package throttle

import (
	"hash/maphash"
	"sync"
	"time"
)

const (
	// DelayMax limits one pause. The rest of the debt remains.
	DelayMax = 10 * time.Minute
	// bucketsMax limits memory, because clients choose their client ids.
	bucketsMax = 100_000
)

// Meter tracks the usage of many keys. It is safe for concurrent use.
type Meter[K comparable] struct {
	seed    maphash.Seed
	mu      sync.Mutex
	buckets map[uint64]bucket // by hash, so that long keys take no space
}

type bucket struct {
	used float64 // bytes not yet paid for at the time below
	at   time.Time
}

// New returns an empty meter.
func New[K comparable]() *Meter[K] {
	return &Meter[K]{seed: maphash.MakeSeed(), buckets: map[uint64]bucket{}}
}

// Charge records a transfer and returns the pause that keeps key at rate bytes per second.
func (m *Meter[K]) Charge(now time.Time, key K, bytes int, rate float64) time.Duration {
	hash := maphash.Comparable(m.seed, key)
	m.mu.Lock()
	defer m.mu.Unlock()
	b, known := m.buckets[hash]
	if !known && len(m.buckets) >= bucketsMax {
		for other := range m.buckets { // evicts at random
			delete(m.buckets, other)
			break
		}
	}
	if now.After(b.at) {
		b = bucket{max(0, b.used-now.Sub(b.at).Seconds()*rate), now}
	}
	b.used += float64(bytes)
	m.buckets[hash] = b
	return time.Duration(min(max(0, b.used/rate-1), DelayMax.Seconds()) * float64(time.Second))
}
