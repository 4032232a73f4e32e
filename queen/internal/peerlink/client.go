package peerlink

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// The errors of Client.Call.
var (
	ErrDeclined = errors.New("the call was not served")
	ErrLost     = errors.New("the connection failed during the call")
)

var errDrained = errors.New("the broker is shutting down")

// Client is the calling end of a connection. It is safe for concurrent use.
type Client struct {
	conn    *conn
	status  atomic.Uint32 // the server's last Status
	report  atomic.Uint64 // sent with it
	greeted chan struct{} // closed at the first Status

	mu    sync.Mutex
	last  uint64              // guarded by mu
	calls map[uint64]*pending // guarded by mu; nil after the last frame
}

// pending is a call without an outcome.
type pending struct {
	announced chan int // capacity 1: the size of a large reply
	done      chan struct{}
	// Owned by the read loop until done is closed:
	size  int
	reply []byte
	err   error
}

// Connect takes over a connection, and waits for the server's first status. The connection lasts until
// ctx ends, the server falls silent, or it has drained. Call Close in any case.
func Connect(ctx context.Context, nc net.Conn) (*Client, error) {
	c := &Client{conn: newConn(ctx, nc), greeted: make(chan struct{}), calls: map[uint64]*pending{}}
	c.conn.start(c.receive, c.ping, c.failCalls)
	c.ping()
	select {
	case <-c.greeted:
		return c, nil
	case <-c.Done():
		return nil, c.Close()
	}
}

// Close ends the connection, and returns why it has ended.
func (c *Client) Close() error {
	c.conn.close(net.ErrClosed)
	c.conn.running.Wait()
	return context.Cause(c.conn.ctx)
}

// Done is closed when the connection has ended.
func (c *Client) Done() <-chan struct{} { return c.conn.ctx.Done() }

// Status returns what the server last reported.
func (c *Client) Status() Status { return Status(c.status.Load()) }

// Report returns the server's last Handler.Report.
func (c *Client) Report() uint64 { return c.report.Load() }

// Responds reports whether the server has sent something lately.
func (c *Client) Responds() bool { return !c.conn.suspect() && c.conn.ctx.Err() == nil }

// Ready reports whether the server responds and accepts calls.
func (c *Client) Ready() bool { return c.Status() == Accepting && c.Responds() }

func (c *Client) ping() { c.conn.send(kindPing, 0, nil) }

// Options are the optional parts of a call.
type Options struct {
	// EndWait, once closed, ends the server's Call.Waits.
	EndWait <-chan struct{}
	// BeforeLarge is called before a large reply is transferred. It may wait for memory.
	BeforeLarge func(size int)
}

// Call sends a request and returns its reply. If ctx ends, so does the context of the server's handler, and
// Call still waits for the reply.
func (c *Client) Call(ctx context.Context, request []byte, o Options) ([]byte, error) {
	if len(request) > RequestBytesMax {
		return nil, ErrDeclined
	}
	id, p := c.begin()
	if p == nil {
		return nil, ErrDeclined
	}
	sent := c.conn.send(kindCall, id, request)
	for canceled := ctx.Done(); ; {
		select {
		case <-canceled:
			canceled = nil
			c.conn.send(kindCancel, id, []byte(context.Cause(ctx).Error()))
		case <-o.EndWait:
			o.EndWait = nil
			c.conn.send(kindEndWait, id, nil)
		case size := <-p.announced:
			if o.BeforeLarge != nil {
				o.BeforeLarge(size)
			}
			c.conn.send(kindFetch, id, nil)
		case <-p.done:
			begun := sent.await()
			if !begun {
				return nil, ErrDeclined
			}
			return p.reply, p.err
		}
	}
}

// begin registers a call, unless the server is not ready.
func (c *Client) begin() (uint64, *pending) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.Ready() {
		return 0, nil
	}
	p := &pending{announced: make(chan int, 1), done: make(chan struct{})}
	c.last++
	c.calls[c.last] = p
	return c.last, p
}

func (c *Client) receive(f frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch p := c.calls[f.call]; {
	case f.kind == kindStatus && f.payload[0] != 0:
		c.report.Store(f.call)
		was := c.status.Swap(uint32(f.payload[0]))
		if was == 0 {
			close(c.greeted)
		}
	case p == nil:
	case f.kind == kindAnnounce && p.size == 0:
		p.size = max(1, int(binary.BigEndian.Uint32(f.payload)))
		p.announced <- p.size
	case f.kind == kindChunk:
		p.add(f.payload)
	case f.kind == kindReply:
		p.add(f.payload)
		c.finish(f.call, p.reply, nil)
	case f.kind == kindDeclined:
		c.finish(f.call, nil, ErrDeclined)
	}
	// Only the client knows that no call is on its way, so it is the one to close.
	if c.Status() == Draining && len(c.calls) == 0 {
		c.conn.close(errDrained)
	}
}

func (p *pending) add(chunk []byte) {
	switch {
	case p.size == 0:
		p.reply = chunk
	case p.reply == nil:
		p.reply = append(make([]byte, 0, p.size), chunk...)
	default:
		p.reply = append(p.reply, chunk...)
	}
}

// finish gives a call its outcome. The caller holds mu.
func (c *Client) finish(id uint64, reply []byte, err error) {
	p := c.calls[id]
	delete(c.calls, id)
	p.reply, p.err = reply, err
	close(p.done)
}

func (c *Client) failCalls() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.calls {
		c.finish(id, nil, ErrLost)
	}
	c.calls = nil
}
