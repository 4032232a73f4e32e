package access

import (
	"hash/maphash"
	"sync"
	"time"
)

const (
	// throttleDelayMax limits one pause. The rest of the debt remains.
	throttleDelayMax = 10 * time.Minute
	// bucketsMax limits memory, because clients choose their client ids.
	bucketsMax = 100_000
)

// rateMeter enforces the byte rates of many keys. Call Charge after each transfer, and pause the client for the time it
// returns. It is safe for concurrent use.
//
// Each key has a token bucket that holds one second of its rate and can go into debt, so a
// transfer of any size succeeds and is paid for afterwards.
type rateMeter[K comparable] struct {
	seed    maphash.Seed
	mu      sync.Mutex
	buckets map[uint64]*bucket // by hash, so that long keys take no space
}

type bucket struct {
	used    float64 // bytes not yet paid for at the time below
	at      time.Time
	admitAt time.Time // when Admit passes a request despite the debt; zero if none was refused
}

// newRateMeter returns an empty meter.
func newRateMeter[K comparable]() *rateMeter[K] {
	return &rateMeter[K]{seed: maphash.MakeSeed(), buckets: map[uint64]*bucket{}}
}

// Charge records a transfer and returns the pause that keeps key at rate bytes per second.
func (m *rateMeter[K]) Charge(now time.Time, key K, bytes int, rate float64) time.Duration {
	return m.update(now, key, rate, func(b *bucket) time.Duration {
		b.used += float64(bytes)
		return b.pause(rate)
	})
}

// Admit is for clients that are refused instead of paused. It returns 0 if a request may proceed,
// or else the time until one may. That time does not move with later charges, or paused clients
// could keep the bucket in debt and starve the refused ones.
func (m *rateMeter[K]) Admit(now time.Time, key K, rate float64) time.Duration {
	return m.update(now, key, rate, func(b *bucket) time.Duration {
		if due := now.Add(b.pause(rate)); b.admitAt.IsZero() || due.Before(b.admitAt) {
			b.admitAt = due
		}
		wait := max(0, b.admitAt.Sub(now))
		if wait == 0 {
			b.admitAt = time.Time{}
		}
		return wait
	})
}

func (b *bucket) pause(rate float64) time.Duration {
	return time.Duration(min(max(0, b.used/rate-1), throttleDelayMax.Seconds()) * float64(time.Second))
}

// update brings a key's bucket up to now, and calls change on it.
func (m *rateMeter[K]) update(now time.Time, key K, rate float64, change func(*bucket) time.Duration) time.Duration {
	hash := maphash.Comparable(m.seed, key)
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.buckets[hash]
	if b == nil {
		if len(m.buckets) >= bucketsMax {
			for other := range m.buckets { // evicts at random
				delete(m.buckets, other)
				break
			}
		}
		b = &bucket{}
		m.buckets[hash] = b
	}
	if now.After(b.at) {
		b.used, b.at = max(0, b.used-now.Sub(b.at).Seconds()*rate), now
	}
	return change(b)
}
