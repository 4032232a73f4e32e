package kafkawire

import (
	"time"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/access"
	"queenmq/store/delay"
)

// A client above its quota is told a throttle time, and no request of that connection is read
// until then (KIP-219). Afterwards it is served even if other connections have used up the quota
// again, so that connections take turns. A new connection has not waited yet, so its first transfer
// depends on the usage so far. Otherwise reconnecting would evade the quota.

// firstProduceWaitMax is well below the request timeouts of producers.
const firstProduceWaitMax = 10 * time.Second

func (c *conn) meter(r *request, quota string) access.Meter {
	return c.srv.cfg.Access.Meter(r.identity, r.clientID, quota)
}

// charge counts bytes against a quota and returns the throttle time for the response.
func (c *conn) charge(r *request, quota string, bytes int) (millis int32) {
	if bytes == 0 {
		return 0
	}
	return c.throttle(c.meter(r, quota).Charge(bytes))
}

// throttle pauses reading, and returns the throttle time for the response.
func (c *conn) throttle(delay time.Duration) (millis int32) {
	if delay <= 0 {
		return 0
	}
	if current, until := c.throttledUntil.Load(), time.Now().Add(delay); current == nil || until.After(*current) {
		c.throttledUntil.Store(&until)
	}
	return int32(delay.Milliseconds())
}

// throttleLeft returns the rest of the connection's throttle time.
func (c *conn) throttleLeft() time.Duration {
	if until := c.throttledUntil.Load(); until != nil {
		return max(0, time.Until(*until))
	}
	return 0
}

// awaitThrottle waits until the throttle time is over or the connection stops.
func (c *conn) awaitThrottle() {
	delay.Sleep(c.ctx, c.throttleLeft())
}

// fetchThrottle returns a throttle time if a fetch must return no records, as on Kafka. That is the
// case for a connection's first fetch above the quota, and for one that was sent ahead of a
// throttled response.
func (c *conn) fetchThrottle(r *request) (millis int32) {
	delay := c.meter(r, access.ConsumerByteRate).Delay()
	if c.fetched {
		delay = min(delay, c.throttleLeft())
	}
	c.fetched = true
	return c.throttle(delay)
}

// awaitFirstProduce delays a connection's first Produce while its client is above the quota. It
// runs before the frame is read, so that the wait holds no request memory.
func (c *conn) awaitFirstProduce(p frame.Prefix) error {
	c.produced = true
	head, err := c.in.Peek(min(int(p.Size)-(frame.PrefixBytes-4), readBufferBytes))
	if err != nil {
		return readError(err)
	}
	clientID, _, _ := frame.ParseHeader(head, false) // nil if it is null, invalid or longer than head
	delay := c.srv.cfg.Access.Meter(c.identity.Load(), text(clientID), access.ProducerByteRate).Delay()
	if delay == 0 {
		return nil
	}
	c.throttle(min(delay, firstProduceWaitMax))
	c.awaitThrottle()
	return c.readDeadline(c.srv.cfg.FrameTimeout)
}
