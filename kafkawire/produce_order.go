package kafkawire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/queentype"
)

// A producer without idempotence may have many batches in flight, and sends a failed one again. If a later batch were
// stored meanwhile, the two would change places. So a retriable failure halts the connection's other batches for that
// partition; see queen.AppendItem.Halt.
//
// Nothing in a request shows whether its client had seen the failure, but clients pause before they retry. The halt
// therefore ends with a batch that was sent well after the last refusal. If none comes in time, the connection
// is closed instead. That is the last resort, because kcat exits when its only connection ends.

const (
	// haltGuard is how long after a refusal a request counts as sent before it. By default, clients wait at least 80 ms.
	haltGuard = 50 * time.Millisecond
	// shortGuard replaces it after shortGuardAfter, for the clients that retry sooner. It covers only a local network.
	shortGuard, shortGuardAfter = 2 * time.Millisecond, 500 * time.Millisecond
	// haltMax is for how long a halt may keep refusing batches.
	haltMax = 3 * time.Second
	// idleMin is the wait for a frame which shows that the frame was not part of a backlog.
	idleMin = time.Millisecond
	// lingerMax is how long a halted connection waits for the client to close it.
	lingerMax = 2 * time.Second
	// disconnectGrace is how long the batches of a closed connection may still be sent. Their client is about to retry.
	disconnectGrace = time.Second
)

var errHalted = errors.New("a batch has failed, and the client does not pause to retry it")

// halt is shared by a connection's batches for a partition, up to the end of a halt.
type halt struct {
	flag atomic.Bool
	// Guarded by halts.mu:
	unanswered                int       // batches whose responses are not written yet
	firstRefused, lastRefused time.Time // when responses were written with the flag set
}

// endsWith reports whether a request was sent after its client had seen all refusals.
func (h *halt) endsWith(r *request) bool {
	guard := haltGuard
	if r.sentAfter.Sub(h.firstRefused) >= shortGuardAfter {
		guard = shortGuard
	}
	return h.unanswered == 0 && r.sentAfter.Sub(h.lastRefused) >= guard
}

// haltSlots limits a connection's halts. Partitions that share a slot are halted together.
const haltSlots = 4096

// halts has a connection's halts.
type halts struct {
	mu    sync.Mutex
	slots map[uint64]*halt // guarded by mu; most connections never need them
}

var haltSeed = maphash.MakeSeed()

// haltOf returns the halt for a batch of r.
func (c *conn) haltOf(r *request, at queentype.PartitionRef) *halt {
	c.halts.mu.Lock()
	defer c.halts.mu.Unlock()
	if c.halts.slots == nil {
		c.halts.slots = map[uint64]*halt{}
	}
	slot := (maphash.Comparable(haltSeed, at.Queue) + uint64(at.Number)) % haltSlots
	h := c.halts.slots[slot]
	switch {
	case h == nil:
		h = &halt{}
	case !h.flag.Load() || h.firstRefused.IsZero() || c.ctx.Err() != nil:
	case h.endsWith(r):
		h = &halt{} // batches that have timed out keep the old one
	case h.lastRefused.Sub(h.firstRefused) >= haltMax:
		c.stop(errHalted)
	}
	h.unanswered++
	c.halts.slots[slot], r.halts = h, append(r.halts, h)
	return h
}

// answered records that the response to r has been written.
func (c *conn) answered(r *request) {
	if r.halts == nil {
		return
	}
	c.halts.mu.Lock()
	defer c.halts.mu.Unlock()
	for _, h := range r.halts {
		h.unanswered--
		if h.flag.Load() {
			h.lastRefused = time.Now()
			h.firstRefused = cmp.Or(h.firstRefused, h.lastRefused)
		}
	}
}

// hasProducerID reports whether a record batch comes from an idempotent producer.
func hasProducerID(batch []byte) bool {
	const producerID = 43
	return len(batch) >= producerID+8 && int64(binary.BigEndian.Uint64(batch[producerID:])) >= 0
}

// haltAfterDisconnect keeps the batches that wait for a slow database from becoming copies of their retries.
func (c *conn) haltAfterDisconnect() {
	if !c.produced || c.open.Load() == 0 {
		return
	}
	time.AfterFunc(disconnectGrace, func() {
		c.halts.mu.Lock()
		defer c.halts.mu.Unlock()
		for _, h := range c.halts.slots {
			h.flag.Store(true)
		}
	})
}

// linger discards the unread requests of a halted connection. Closing a socket with unread data resets it, and the
// client could lose the responses for batches that were stored.
func (c *conn) linger() {
	if err := c.closeWrite(); err == nil {
		_ = c.socket.SetReadDeadline(time.Now().Add(lingerMax))
		_, _ = io.Copy(io.Discard, c.socket)
	}
}
