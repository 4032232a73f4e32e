package kafkawire

import (
	"sync/atomic"
	"time"

	"queenmq/queen/queentype"
)

// A producer with acks=0 never sends a batch again. So whatever it has written to its connection is lost, unless
// this broker reads and stores it.

const (
	// readerSample is how often a closing connection checks whether it has read all that has arrived.
	readerSample = 10 * time.Millisecond
	// backlogBytesMax is more than the socket buffers of a client and a broker hold together.
	backlogBytesMax = 32 << 20
)

// noAcksTimeout is long, because no client waits for a batch with acks=0. Giving up only loses it.
func (c *Config) noAcksTimeout() time.Duration { return 10 * c.ProduceTimeout }

// noAcksState describes a connection's Produce requests.
type noAcksState struct {
	used, mixed atomic.Bool  // it has had one with acks=0, and one with other acks
	bytes       atomic.Int64 // of those with acks=0
	awaitsFrame atomic.Bool  // the read loop waits for the client
	closing     atomic.Bool  // set by readToEnd
}

func (s *noAcksState) observe(acks int16, size int) {
	if acks == 0 {
		s.used.Store(true)
		s.bytes.Add(int64(size))
	} else {
		s.mixed.Store(true)
	}
}

// shutDown ends the connection of a stopping server, without blocking. The caller holds the server's mu.
func (c *conn) shutDown() {
	if c.noAcks.used.Load() && !c.noAcks.mixed.Load() { // other batches need their responses, or they would be sent again
		c.srv.running.Go(c.readToEnd)
	} else {
		c.stop(queentype.ErrClosing)
	}
}

// readToEnd makes the client leave, and lets the connection go on until it has. Some clients notice only a failed write.
// They are disconnected once the read loop has spent lingerMax waiting for them, or has certainly passed their backlog.
func (c *conn) readToEnd() {
	c.noAcks.closing.Store(true)
	_ = c.closeWrite() // the client may have left already
	limit := c.noAcks.bytes.Load() + backlogBytesMax
	for left := lingerMax; left > 0 && c.noAcks.bytes.Load() < limit; {
		select {
		case <-c.done:
			return
		case <-time.After(readerSample):
		}
		if c.noAcks.awaitsFrame.Load() {
			left -= readerSample
		}
	}
	if c.noAcks.bytes.Load() >= limit {
		c.srv.clientWarnings.log(c.log, "records with acks=0 may be lost, because their producer keeps sending to a stopping broker")
	}
	c.stop(errDisconnected)
	_ = c.socket.Close()
}
