package kafkawire

import (
	"sync/atomic"
	"time"

	"queenmq/queen"
)

// A producer with acks=0 never sends a batch again. So whatever it has written to its connection is lost, unless
// this broker reads and stores it.

// progressInterval is how long a closing connection may finish no Produce request before it counts as stalled.
const progressInterval = 250 * time.Millisecond

// noAcksTimeout is long, because no client waits for a batch with acks=0. Giving up only loses it.
func (c *Config) noAcksTimeout() time.Duration { return 10 * c.ProduceTimeout }

// noAcksState describes a connection's Produce requests.
type noAcksState struct {
	used, mixed atomic.Bool  // it has had one with acks=0, and one with other acks
	finished    atomic.Int64 // how many have ended
	closing     atomic.Bool  // set by readToEnd
}

func (s *noAcksState) observe(acks int16) {
	if acks == 0 {
		s.used.Store(true)
	} else {
		s.mixed.Store(true)
	}
}

// shutDown ends the connection of a stopping server, without blocking. The caller holds the server's mu.
func (c *conn) shutDown() {
	if c.noAcks.used.Load() && !c.noAcks.mixed.Load() { // other batches need their responses, or they would be sent again
		c.srv.running.Go(c.readToEnd)
	} else {
		c.stop(queen.ErrClosing)
	}
}

// readToEnd makes the client leave, and lets the connection go on until it has. Some clients notice only a failed
// write, so it stops the connection once lingerMax has passed without a stall.
func (c *conn) readToEnd() {
	defer c.stop(queen.ErrClosing)
	c.noAcks.closing.Store(true)
	_ = c.closeWrite() // the client may have left already
	for left := lingerMax; left > 0; left -= progressInterval {
		waits, before := c.open.Load() > 0, c.noAcks.finished.Load()
		select {
		case <-c.done:
			return
		case <-time.After(progressInterval):
		}
		if waits && c.noAcks.finished.Load() == before {
			left = lingerMax
		}
	}
}
