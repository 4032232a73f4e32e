package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
)

func (c *conn) writeLoop() error {
	for r := c.dequeue(); r != nil; r = c.dequeue() {
		c.startProduces(r)
		c.readAhead.Add(-r.readAhead)
		c.wakeReader()
		if err := c.respond(r); err != nil {
			return err
		}
	}
	return context.Cause(c.ctx)
}

// wakeReader makes a paused read loop check its limits again.
func (c *conn) wakeReader() {
	select {
	case c.dequeued <- struct{}{}:
	default:
	}
}

// dequeue waits for the next request. It returns nil after the last one.
func (c *conn) dequeue() (r *queuedRequest) {
	if len(c.taken) == 0 {
		return <-c.queue
	}
	r, c.taken[0], c.taken = c.taken[0], nil, c.taken[1:]
	return r
}

// startProduces starts a Produce that had to wait for another kind of request, and those right behind it. If each
// waited for the commit of the previous one, the read loop could not start any until a backlog had drained.
func (c *conn) startProduces(r *queuedRequest) {
	for r != nil && r.wait == nil && r.req.api.start != nil {
		r.wait = c.start(r.req)
		c.readAhead.Add(-r.readAhead)
		r.serial, r.readAhead = false, 0
		c.serial.Add(-1)
		select {
		case r = <-c.queue:
		default:
			return
		}
		if r != nil {
			c.taken = append(c.taken, r)
		}
	}
}

// respond waits for a response, writes it and releases the request.
func (c *conn) respond(r *queuedRequest) error {
	defer c.release(r)
	w, s, err := c.encodeResponse(r)
	if w != nil {
		err = c.write(w, s)
	}
	if s != nil {
		s.release()
	}
	if acquired, ok := s.(*shareFetchResponse); ok && err != nil {
		acquired.undo()
	}
	if w != nil && c.noAcks.closing.Load() { // the write has failed, but the batches behind it must still be read
		return nil
	}
	return err
}

// encodeResponse waits for a response and encodes it. The writer is nil if there is nothing
// to send. The decoded response becomes garbage on return, before a slow client reads the
// bytes. If s is not nil, the caller must release it, even after an error.
func (c *conn) encodeResponse(r *queuedRequest) (w *frame.Writer, s zeroCopyResponse, err error) {
	req := r.req
	size := req.api.responseSize(req.body)
	if req.api.reserve == reserveBeforeHandler {
		if err := c.reserveResponse(req, responseBuildFactor*size.bytes.Load()); err != nil {
			return nil, nil, err
		}
	}
	resp, err := c.finish(r)
	c.srv.metrics.observe(req, resp, err != nil && c.ctx.Err() == nil)
	if req.api.start == nil { // only Produce needs its frame after the handler returns
		c.releaseFrame(req)
	}
	if is, ok := resp.(zeroCopyResponse); ok {
		s = is // assign only on success: the result of a failed assertion keeps resp reachable
	}
	if err == nil && resp != nil && req.api.reserve == reserveAfterHandler {
		err = c.reserveResponse(req, size.bytes.Load())
	}
	if err != nil || resp == nil {
		return nil, s, err
	}
	w = &frame.Writer{Buf: c.out[:0]}
	if err := w.EncodeResponse(req.correlationID, resp); err != nil {
		return nil, s, fmt.Errorf("encode %s response: %w", req.api.name, err)
	}
	if s != nil {
		s.dropDecoded()
	}
	size.observe(int64(len(w.Buf)))
	c.srv.responseMemory.resize(&req.responseBytes, int64(len(w.Buf)))
	return w, s, nil
}

// reserveResponse waits for memory for a response of about n bytes.
func (c *conn) reserveResponse(r *request, n int64) error {
	err := c.srv.responseMemory.acquire(c.ctx, &r.responseBytes, n)
	if errors.Is(err, errResponseMemory) {
		c.srv.clientWarnings.log(c.log, "closed a connection", "reason", err)
	}
	return err
}

// finish returns the response to r. It runs the handler unless that has started.
func (c *conn) finish(r *queuedRequest) (kmsg.Response, error) {
	switch {
	case r.wait != nil:
		return r.wait()
	case c.ctx.Err() != nil && !r.req.api.survivesDisconnect && !r.req.overtaken: // the connection is closing
		return nil, context.Cause(c.ctx)
	}
	return c.handle(r.req)
}

// release frees a request after its response was written or abandoned.
func (c *conn) release(r *queuedRequest) {
	if r.serial {
		c.serial.Add(-1)
	}
	c.answered(r.req)
	if r.req.cancelWait != nil {
		r.req.cancelWait()
	}
	c.srv.responseMemory.resize(&r.req.responseBytes, 0)
	if r.req.api.start != nil {
		c.producing.add(&r.req.memory, -1)
	}
	c.srv.releaseRequest(r.req)
	c.open.Add(-1)
	c.wakeReader()
	if r.req.finished != nil {
		close(r.req.finished)
	}
}

// park shrinks the reservation of r to at most n bytes. Handlers call it before a long wait.
func (c *conn) park(r *request, n int64) { c.srv.requestMemory.park(&r.memory, n) }

// write sends a response frame. s is set if the frame references engine buffers.
func (c *conn) write(w *frame.Writer, s zeroCopyResponse) error {
	cfg := &c.srv.cfg
	size := w.Size()
	limit := cfg.WriteTimeout + time.Duration(size/cfg.FrameRateMin)*time.Second
	if err := c.nc.SetWriteDeadline(time.Now().Add(limit)); err != nil {
		return fmt.Errorf("%w: %w", errDisconnected, err)
	}
	abort := func() { _ = c.nc.SetWriteDeadline(time.Unix(1, 0)) }
	if s != nil && size > writeBufferBytes {
		defer s.abortOnPressure(abort)()
	}
	if len(w.Buf) > writeBufferBytes {
		defer c.srv.responseMemory.abortOnPressure(abort)()
	}
	if _, err := w.Chunks.WriteTo(c.nc); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.srv.clientWarnings.log(c.log, "closed a connection", "reason", "the client does not read its responses", "bytes", size)
		}
		return fmt.Errorf("write response: %w", err)
	}
	c.out = w.Buf
	if cap(c.out) > writeBufferBytes {
		c.out = nil
	}
	return nil
}

// writeBufferBytes is the largest response buffer that a connection keeps for reuse.
const writeBufferBytes = 64 << 10
