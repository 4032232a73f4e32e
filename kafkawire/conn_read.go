package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/queentype"
)

// readAheadBytesMax limits conn.readAhead. Without it, a client that pipelines requests and
// reads no responses could use up the shared request memory.
const readAheadBytesMax = 4 << 10

// By default, a connection may queue pipelineShare requests. Only small Produce requests go on to
// pipelineMaxDefault, while memory is plentiful. librdkafka sends up to 200 a second, however slow commits are, and
// those that share no commit would fall ever further behind.
const pipelineShare, pipelineMaxDefault = 64, 1024

func (c *conn) readLoop() error {
	share := c.srv.cfg.PipelineMax
	if share == pipelineMaxDefault {
		share = pipelineShare
	}
	for deepPipeline := false; ; {
		for c.readAhead.Load() > readAheadBytesMax || len(c.queue) >= share && !deepPipeline || c.producing.isScarce(c.srv.requestMemory) {
			select {
			case <-c.dequeued:
			case <-c.done:
				return net.ErrClosed
			case <-c.ctx.Done():
				return context.Cause(c.ctx)
			}
		}
		req, err := c.readRequest()
		if err != nil {
			return err
		}
		c.open.Add(1)
		select {
		case c.opened <- struct{}{}:
		default:
		}
		r := &queuedRequest{req: req}
		if produce, ok := req.body.(*kmsg.ProduceRequest); ok {
			c.noAcks.observe(produce.Acks, req.size)
			c.producing.add(&req.memory, 1)
		}
		roomy := func() bool { return req.size <= readBufferBytes && c.srv.requestMemory.plentiful() }
		switch {
		case req.api.start != nil && c.serial.Load() == 0:
			r.wait = c.start(req)
		case c.produced && isTopicLookup(req.body) && roomy():
			// Producers send it between their batches. To wait for it, the next batch would miss a commit or two.
			req.overtaken = true
		default:
			c.serial.Add(1)
			r.serial, r.readAhead = true, req.memory.bytes()
			c.readAhead.Add(r.readAhead)
		}
		deepPipeline = len(c.queue) >= share-1 && !r.serial && roomy()
		select {
		case c.queue <- r:
		case <-c.done:
			c.release(r)
			return net.ErrClosed
		}
		if req.finished != nil {
			if err := c.awaitLoginStep(req); err != nil {
				return err
			}
		}
	}
}

// isTopicLookup reports whether a request is a Metadata request that names its topics. It always gets a response.
func isTopicLookup(body kmsg.Request) bool {
	req, ok := body.(*kmsg.MetadataRequest)
	return ok && !listsAll(req)
}

// readRequest reads and decodes the next frame. It checks size, key and version before it
// allocates.
func (c *conn) readRequest() (*request, error) {
	cfg := &c.srv.cfg
	ready, buffered := time.Now(), c.in.Buffered() > 0
	if err := c.awaitFrame(); err != nil {
		return nil, err
	}
	if waited := time.Since(ready); waited >= idleMin && !buffered {
		c.idleUntil = ready.Add(waited)
	}
	c.awaitThrottle()
	// From its first byte on, a frame has a deadline.
	if err := c.readDeadline(cfg.FrameTimeout); err != nil {
		return nil, err
	}
	head, err := c.in.Peek(4)
	if err != nil {
		return nil, readError(err)
	}
	if err := frame.CheckSize([4]byte(head), max(cfg.ProduceBytesMax, cfg.FrameBytesMax)); err != nil {
		return nil, err
	}
	var b [frame.PrefixBytes]byte
	if _, err := io.ReadFull(c.in, b[:]); err != nil {
		return nil, readError(err)
	}
	p := frame.ParsePrefix(b)
	a, err := c.srv.lookup(p)
	if err != nil {
		return nil, err
	}
	if err := c.checkSession(p, a); err != nil {
		return nil, err
	}
	if a.key == kmsg.Produce.Int16() && !c.produced {
		if err := c.awaitFirstProduce(p); err != nil {
			return nil, err
		}
	}
	var held reservation
	req, err := c.readRest(p, a, &held)
	if err != nil {
		c.srv.requestMemory.release(&held)
		return nil, err
	}
	req.memory, req.identity = held, c.identity.Load()
	req.checker = cfg.Access.Checker(c.srv.ctx, req.identity)
	if c.loggingIn() || a.key == kmsg.SASLHandshake.Int16() {
		req.finished = make(chan struct{})
	}
	req.received, req.sentAfter = time.Now(), c.idleUntil
	return req, nil
}

// awaitFrame waits for the first byte of a frame. Only a connection without an
// open request can be idle.
func (c *conn) awaitFrame() error {
	for {
		if err := c.readDeadline(c.srv.cfg.IdleTimeout); err != nil {
			return err
		}
		c.noAcks.awaitsFrame.Store(true)
		_, err := c.in.Peek(1)
		c.noAcks.awaitsFrame.Store(false)
		switch {
		case err == nil:
			return nil
		case c.ctx.Err() != nil:
			return context.Cause(c.ctx)
		case errors.Is(err, io.EOF):
			return errDisconnected
		case errors.Is(err, os.ErrDeadlineExceeded) && c.open.Load() > 0:
			continue
		case errors.Is(err, os.ErrDeadlineExceeded):
			return errIdle
		default:
			return fmt.Errorf("%w: %w", errDisconnected, err)
		}
	}
}

// readDeadline sets the read deadline. It checks ctx afterwards, so that it cannot override
// a concurrent stop.
func (c *conn) readDeadline(d time.Duration) error {
	if err := c.nc.SetReadDeadline(time.Now().Add(d)); err != nil {
		return fmt.Errorf("%w: %w", errDisconnected, err)
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	return nil
}

// readRest reads and decodes a frame after its prefix. It reserves memory as the bytes
// arrive, so a declared size alone cannot block other clients.
func (c *conn) readRest(p frame.Prefix, a *api, held *reservation) (*request, error) {
	n := int(p.Size) - (frame.PrefixBytes - 4)
	cfg := &c.srv.cfg
	// The first bytes fit in the connection's read buffer and need no reservation.
	if _, err := c.in.Peek(min(n, readBufferBytes)); err != nil {
		return nil, readError(err)
	}
	// Decoding can allocate more than the frame size. See api.decodeFactor.
	decoding := int64(n) * (a.decodeFactor - 1)
	pool := poolFirstChunk
	if n <= readBufferBytes {
		pool, decoding = poolDecode, 0
		if err := c.reserveRequest(held, pool, int64(n)*a.decodeFactor); err != nil {
			return nil, err
		}
	}
	step := func(next int) error {
		if n > readBufferBytes {
			if err := c.reserveRequest(held, pool, int64(next)); err != nil {
				return err
			}
			pool = poolFor(poolRest, int64(n-next)) // for the next step
		}
		return c.readDeadline(cfg.FrameTimeout + time.Duration(next/cfg.FrameRateMin)*time.Second)
	}
	buf, err := frame.ReadBody(c.in, n, step)
	if err != nil {
		return nil, readError(err)
	}
	if err := c.reserveRequest(held, poolFor(poolDecode, decoding), decoding); err != nil {
		return nil, err
	}
	r, err := a.decode(p, buf, cfg)
	if err == nil && a.start != nil && n > frame.FirstChunkBytes {
		r.frame = buf
	}
	return r, err
}

// errRequestMemory closes a connection whose request waited too long for memory.
var errRequestMemory = errors.New("timed out waiting for request memory: InFlightBytesMax reached")

// reserveRequest waits up to InFlightWait for n bytes from a pool of the request memory, and longer in an outage or with acks=0.
// Clients that are logging in have their own limits and cannot use up the pools.
func (c *conn) reserveRequest(held *reservation, pool int, n int64) error {
	if c.loggingIn() || c.srv.requestMemory.tryAcquire(held, pool, n) {
		return nil
	}
	for began := time.Now(); ; {
		ctx, stop := context.WithTimeoutCause(c.ctx, c.srv.cfg.InFlightWait, errRequestMemory)
		err := c.srv.requestMemory.acquire(ctx, held, pool, n)
		stop()
		if !errors.Is(err, errRequestMemory) {
			return err
		}
		// Closing the connection would lose the unread batches of a producer with acks=0.
		if !c.srv.engine.Coordinator("").Outage && !c.noAcks.used.Load() || time.Since(began) >= c.srv.cfg.noAcksTimeout() {
			c.srv.clientWarnings.log(c.log, "closed a connection", "reason", err)
			return err
		}
	}
}

// readError classifies a read error in the middle of a frame.
func readError(err error) error {
	switch {
	case errors.Is(err, errRequestMemory), errors.Is(err, errDisconnected), errors.Is(err, queentype.ErrClosing):
		return err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w in the middle of a frame", errDisconnected)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return frame.Errorf("a frame took too long to arrive")
	}
	return fmt.Errorf("%w: %w", errDisconnected, err)
}
