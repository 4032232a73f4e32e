package kafkawire

import (
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"sync/atomic"
	"time"

	"queenmq/queen"
)

// A producer without idempotence may have many batches in flight, and sends a failed one again. If a later batch were
// stored meanwhile, the two would change places. So a retriable failure halts the connection's other batches for that
// partition; see queen.AppendItem.Halt. Nothing in a request shows whether its client had seen the failure. Unless the
// client has nothing else in flight, the connection therefore closes after its pending responses.

const (
	// haltGuard is how long after a failure's response a Produce counts as sent before it. Clients wait at least 80 ms
	// before they retry. Always closing would be exact, but kcat exits when its only connection ends.
	haltGuard = 50 * time.Millisecond
	// lingerMax is how long a halted connection waits for the client to close it.
	lingerMax = 2 * time.Second
	// disconnectGrace is how long the batches of a closed connection may still be sent. Their client is about to retry.
	disconnectGrace = time.Second
)

var errHalted = errors.New("a batch has failed, and the client has later ones in flight")

// haltFlags has a connection's flags. Partitions share a fixed number of them, which at worst costs a batch a retry.
type haltFlags [256]atomic.Bool

var haltSeed = maphash.MakeSeed()

func (h *haltFlags) of(at queen.PartitionRef) *atomic.Bool {
	return &h[(maphash.Comparable(haltSeed, at.Queue)+uint64(at.Number))%uint64(len(h))]
}

// hasProducerID reports whether a record batch comes from an idempotent producer.
func hasProducerID(batch []byte) bool {
	const producerID = 43
	return len(batch) >= producerID+8 && int64(binary.BigEndian.Uint64(batch[producerID:])) >= 0
}

// halts returns the connection's flags. Most connections never need them.
func (c *conn) halts() *haltFlags {
	if c.halt.Load() == nil {
		c.halt.CompareAndSwap(nil, new(haltFlags))
	}
	return c.halt.Load()
}

// reportHalt runs in the write loop before the response for a halted batch.
func (c *conn) reportHalt() {
	c.haltEnds.Store(new(time.Now().Add(haltGuard)))
	if c.open.Load() > 1 {
		c.stop(errHalted)
	}
}

// endHalt runs in the read loop before a Produce starts. After a halt, it either lifts that or closes the connection.
func (c *conn) endHalt() {
	switch ends := c.haltEnds.Swap(nil); {
	case ends == nil || c.ctx.Err() != nil:
	case c.frameBegan.Before(*ends):
		c.stop(errHalted)
	default:
		c.halt.Store(new(haltFlags)) // batches that have timed out keep the old flags
	}
}

// haltAfterDisconnect keeps the batches that wait for a slow database from becoming copies of their retries.
func (c *conn) haltAfterDisconnect() {
	flags := c.halt.Load()
	if flags == nil || c.open.Load() == 0 {
		return
	}
	time.AfterFunc(disconnectGrace, func() {
		for i := range flags {
			flags[i].Store(true)
		}
	})
}

// linger discards the unread requests of a halted connection. Closing a socket with unread data resets it, and the
// client could lose the responses for batches that were stored.
func (c *conn) linger() {
	if half, ok := c.nc.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.socket.SetReadDeadline(time.Now().Add(lingerMax))
		_, _ = io.Copy(io.Discard, c.socket)
	}
}
