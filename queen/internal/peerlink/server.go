package peerlink

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Status is whether a server takes calls.
type Status uint8

// The statuses. A server that is not Accepting declines new calls, and ends the waits of the others.
const (
	Accepting   Status = iota + 1
	Unavailable        // for now
	Draining           // for good; the client disconnects after its last reply
)

// ErrWaitEnded is the cause with which Call.Waits ends alone.
var ErrWaitEnded = errors.New("the wait was ended")

// Handler is what a server does.
type Handler struct {
	// Handle serves a call beside the others. It must call either Reply or Decline.
	Handle func(context.Context, *Call)
	Status func() Status
	// Report returns a value that is sent with each status.
	Report func() uint64
	// Cause converts the text of the cause with which a client has canceled a call.
	Cause func(text string) error
	// StallMax is the pause of this process or the network after which the next calls are declined. Their
	// client may have given up and retried elsewhere.
	StallMax time.Duration
}

// Call is a call at the server.
type Call struct {
	Request []byte
	// Waits ends with the call's context, or earlier if the call should stop waiting for events and reply.
	Waits context.Context

	ctx             context.Context
	conn            *conn
	heard           *atomic.Pointer[time.Time] // session.heard
	id              uint64
	cancel, endWait context.CancelCauseFunc
	fetched         chan struct{} // capacity 1
}

// Lease returns the time until which the client certainly has not acted on the loss of the call, if it waits for
// [LeaseOver]. The time advances while the client's frames arrive. Unlike the call's context, it is right as soon as
// a paused process resumes.
func (c *Call) Lease() time.Time { return c.heard.Load().Add(leaseTime) }

// Decline tells the client that the call has had no effect.
func (c *Call) Decline() { c.conn.send(kindDeclined, c.id, nil) }

// Reply sends the reply. If it reports false, the client certainly does not get it.
func (c *Call) Reply(reply []byte) (sent bool) {
	if len(reply) > chunkBytes {
		c.conn.send(kindAnnounce, c.id, binary.BigEndian.AppendUint32(nil, uint32(len(reply))))
		select {
		case <-c.fetched:
		case <-c.conn.ctx.Done():
		}
	}
	for ; len(reply) > chunkBytes; reply = reply[chunkBytes:] {
		c.conn.send(kindChunk, c.id, reply[:chunkBytes]).await()
	}
	return c.conn.send(kindReply, c.id, reply).await()
}

// session is the serving end of a connection.
type session struct {
	Handler
	conn      *conn
	idle      chan *Call // to a goroutine in awaitCall; closed after the last frame
	idleCount atomic.Int32
	heard     atomic.Pointer[time.Time] // when the last ping arrived that had not waited in a buffer
	// Owned by the read loop:
	lastFrame, staleUntil time.Time

	mu    sync.Mutex
	calls map[uint64]*Call // guarded by mu
}

// Serve serves a connection until ctx ends, or the client disconnects or falls silent. It then cancels the
// remaining calls, waits for them and closes nc.
func Serve(ctx context.Context, nc net.Conn, h Handler) {
	s := &session{Handler: h, conn: newConn(ctx, nc), idle: make(chan *Call), calls: map[uint64]*Call{}, lastFrame: time.Now()}
	s.heard.Store(new(s.lastFrame))
	s.conn.start(s.receive, s.checkWaits, func() { close(s.idle) })
	s.conn.running.Wait()
}

func (s *session) receive(f frame) {
	now := time.Now()
	if now.Sub(s.lastFrame) > s.StallMax {
		s.staleUntil = now.Add(tick)
	}
	s.lastFrame = now
	s.mu.Lock()
	defer s.mu.Unlock()
	switch c := s.calls[f.call]; {
	case f.kind == kindPing:
		if !now.Before(s.staleUntil) {
			s.heard.Store(new(now))
		}
		s.conn.send(kindStatus, s.Report(), []byte{byte(s.Status())})
	case f.kind == kindCall && (now.Before(s.staleUntil) || s.Status() != Accepting):
		s.conn.send(kindDeclined, f.call, nil)
	case f.kind == kindCall:
		s.begin(f)
	case c == nil: // it has just ended
	case f.kind == kindCancel:
		c.cancel(s.Cause(string(f.payload)))
	case f.kind == kindEndWait:
		c.endWait(ErrWaitEnded)
	case f.kind == kindFetch && len(c.fetched) == 0:
		c.fetched <- struct{}{}
	}
}

// begin starts a call. The caller holds mu.
func (s *session) begin(f frame) {
	ctx, cancel := context.WithCancelCause(s.conn.ctx)
	c := &Call{Request: f.payload, ctx: ctx, conn: s.conn, heard: &s.heard, id: f.call, cancel: cancel, fetched: make(chan struct{}, 1)}
	c.Waits, c.endWait = context.WithCancelCause(ctx)
	s.calls[c.id] = c
	select {
	case s.idle <- c:
	default:
		s.conn.running.Go(func() { s.work(c) })
	}
}

// work serves c and further calls. Growing a new goroutine's stack for each would cost a quarter of a small call.
func (s *session) work(c *Call) {
	for c != nil {
		s.Handle(c.ctx, c)
		c.cancel(nil)
		s.mu.Lock()
		delete(s.calls, c.id)
		s.mu.Unlock()
		c = s.awaitCall()
	}
}

// awaitCall returns nil if enough goroutines are idle, or the connection has ended.
func (s *session) awaitCall() *Call {
	const idleMax = 128
	idle := s.idleCount.Add(1)
	defer s.idleCount.Add(-1)
	if idle > idleMax {
		return nil
	}
	return <-s.idle
}

// checkWaits ends all waits if this server should not serve them, or the client may be frozen.
func (s *session) checkWaits() {
	if s.Status() == Accepting && !s.conn.suspect() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn.send(kindStatus, s.Report(), []byte{byte(s.Status())}) // so that the calls do not come back
	for _, c := range s.calls {
		c.endWait(ErrWaitEnded)
	}
}
