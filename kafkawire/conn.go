package kafkawire

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// request is one decoded frame.
type request struct {
	api           *api
	version       int16
	size          int // of the frame
	correlationID int32
	received      time.Time    // when the frame was decoded
	clientID      string       // empty if the client sent null
	body          kmsg.Request // its byte slices point into the frame
	memory        reservation  // held until the handler returns; for Produce, until its appends are done
	responseBytes int64        // reserved in responseMemory until the response is written
	messageBytes  int          // see partitionMessage
	// sentAfter is conn.idleUntil at this request. Only the network's delay can lie between that and its sending.
	sentAfter time.Time
	// halts has one element for each batch without a producer id.
	halts []*halt
	// overtaken is set if a later Produce may start first. The request then gets its response even if the connection
	// stops, so that the Produce does too.
	overtaken bool
	// frame is the buffer behind body, if it must be returned to the pool.
	frame []byte
	// cancelWait, if set, is called once the response is written or abandoned.
	cancelWait context.CancelFunc
	// appends read from the frame and can outlive the response. The frame and its
	// reservation are kept until they are done.
	appends []*queentype.Pending

	identity *access.Identity // nil before login
	checker  *access.Checker  // authorizes identity; nil without Config.Access
	// finished is set for a step of the login, and closed once its response is written. No
	// other request is read until then.
	finished chan struct{}
	// closeAfter, set by a step of the login, closes the connection after the response.
	closeAfter error
}

// user returns the user whom the request counts against in broker-wide limits.
func (r *request) user() string {
	if r.identity == nil {
		return ""
	}
	return r.identity.User
}

// awaitResponse waits for the response to a started request. A nil response writes nothing.
// An error closes the connection.
type awaitResponse func() (kmsg.Response, error)

// queuedRequest is a request on its way from the read loop to the write loop.
type queuedRequest struct {
	req *request
	// wait is set once a Produce has started. If it is nil, the write loop runs the handler
	// after writing the previous response.
	wait awaitResponse
	// serial is set while conn.serial counts the request.
	serial bool
	// readAhead is this request's part of conn.readAhead.
	readAhead int64
}

// conn is one client connection. Its read loop and write loop are joined by a bounded queue,
// which alone keeps responses in request order. As in Kafka, a Produce behind a long-polling
// Fetch waits for that Fetch.
//
//	read loop: read, decode, start Produce ──► queue ──► write loop: handle or wait, encode, write
//
// The read loop keeps reading while a handler waits, so a disconnect cancels a Fetch or
// JoinGroup immediately.
type conn struct {
	srv      *Server
	listener *Listener
	socket   net.Conn
	nc       net.Conn // socket, or TLS on top of it
	host     string
	log      *slog.Logger
	term     context.Context // in which it was accepted; see queen.Services.Term

	identity       atomic.Pointer[access.Identity] // nil before login
	login          loginState
	unwatch        func() // ends the watch for the withdrawal of identity; used like login
	verifiedPeer   bool   // the other end proved in the TLS handshake that it is a live broker
	throttledUntil atomic.Pointer[time.Time]

	software atomic.Pointer[string] // the name from ApiVersions, if any; see conn.library

	serveOther func(context.Context, net.Conn) // set if a broker has chosen one of Config.PeerProtocols

	// ctx ends when the client disconnects or the server stops. It cancels waits, but not
	// started appends.
	ctx    context.Context
	cancel context.CancelCauseFunc
	done   chan struct{} // closed when the write loop has ended

	in    *bufio.Reader // owned by the read loop
	queue chan *queuedRequest

	idleUntil time.Time // owned by the read loop: when it last had to wait for a frame
	produced  bool      // owned by the read loop; see awaitFirstProduce

	// serial counts the requests that a Produce must not overtake: all unfinished requests
	// except Produce requests that have started, and a producer's Metadata requests.
	serial atomic.Int64
	// readAhead is the memory reserved by queued requests that have not started. Reading
	// pauses above readAheadBytesMax, until dequeued signals a decrease.
	readAhead atomic.Int64
	dequeued  chan struct{}
	// open counts unfinished requests. A connection with open requests is not idle. opened signals an increase.
	open   atomic.Int64
	opened chan struct{}
	// halts is for the batches without a producer id; see produce_order.go.
	halts halts
	// producing counts each Produce request until its response is written or abandoned.
	producing connMemory
	noAcks    noAcksState

	out []byte // owned by the write loop

	// Owned by the write loop:
	taken          []*queuedRequest // from the head of queue; see startProduces
	member         connMember
	lastTxn        lastTxn
	fetched        bool // see fetchThrottle
	shareSessions  sharesession.Set
	staleClaims    staleClaims
	forwarder      coordinator.Forwarder
	peer           bool   // the other end is a forwarding broker
	peerClientHost string // address of the client that the peer forwards for
}

func newConn(s *Server, nc net.Conn, host string, listener *Listener) *conn {
	c := &conn{
		srv: s, listener: listener, socket: nc, nc: nc, host: host, term: s.engine.Term(),
		log:      s.log.With("remote", host),
		done:     make(chan struct{}),
		dequeued: make(chan struct{}, 1),
		opened:   make(chan struct{}, 1),
		in:       bufio.NewReaderSize(nc, readBufferBytes),
		queue:    make(chan *queuedRequest, s.cfg.PipelineMax),
	}
	c.forwarder = coordinator.Forwarder{Cluster: forwardingView{c}, Permit: c.permitForwarding, Dial: c.dialPeer, Log: c.log}
	c.shareSessions.Budget = s.shareBudget
	c.ctx, c.cancel = context.WithCancelCause(s.ctx)
	return c
}

// stop cancels waits and reads, without blocking. Started requests still get their
// responses.
func (c *conn) stop(why error) {
	c.cancel(why)
	_ = c.socket.SetReadDeadline(time.Unix(1, 0))
}

// closeWrite tells the client that the connection ends, but leaves its requests readable.
func (c *conn) closeWrite() error {
	if half, ok := c.nc.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// serve runs both loops and returns when they have ended.
func (c *conn) serve() {
	c.log.Debug("connected")
	kill := context.AfterFunc(c.srv.ctx, func() { _ = c.socket.Close() })
	defer kill()
	defer c.logClose()
	defer c.endLogin()
	defer c.endWatch()
	if err := c.negotiate(); err != nil {
		c.cancel(err)
		_ = c.nc.Close()
		return
	}
	if c.serveOther != nil {
		c.handOver()
		return
	}
	defer context.AfterFunc(c.term, c.reset)()

	var reading sync.WaitGroup
	var readErr error
	reading.Go(func() {
		defer close(c.queue)
		readErr = c.readLoop()
		c.cancel(readErr)
		if why := context.Cause(c.ctx); !errors.Is(why, queentype.ErrClosing) && !errors.Is(why, errHalted) {
			c.haltAfterDisconnect()
		}
	})
	writeErr := c.writeLoop()
	c.cancel(writeErr)
	close(c.done)
	if errors.Is(context.Cause(c.ctx), errHalted) {
		reading.Wait()
		c.linger()
	}
	_ = c.nc.Close()
	reading.Wait()
	// Requests read before a disconnect must still take effect. A producer with acks=0 may
	// close the connection right after its last batch.
	disconnected := errors.Is(context.Cause(c.ctx), errDisconnected)
	for r := c.dequeue(); r != nil; r = c.dequeue() {
		switch {
		case r.wait != nil:
		case r.req.api.survivesDisconnect:
			_, _ = c.handle(r.req) // the client is gone
		case r.req.api.start != nil && disconnected:
			c.start(r.req)
		}
		c.release(r)
	}

	c.forwarder.Close()
	c.closeShareSessions(c.shareSessions.Sessions()...)
}

func (c *conn) logClose() {
	var bad *frame.Error
	switch why := context.Cause(c.ctx); {
	case errors.As(why, &bad):
		c.srv.metrics.invalid.Inc()
		c.srv.clientWarnings.log(c.log, "closed a connection", "reason", why)
	default:
		c.log.Debug("closed", "reason", why)
	}
}

// start begins a Produce. It uses the server's context, so that a disconnect does not cancel
// the append.
func (c *conn) start(req *request) (a awaitResponse) {
	defer func() {
		if p := recover(); p != nil {
			err := c.panicked(req, p)
			a = func() (kmsg.Response, error) { return nil, err }
		}
	}()
	return req.api.start(c, c.srv.ctx, req)
}

func (c *conn) handle(req *request) (resp kmsg.Response, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = c.panicked(req, p)
		}
	}()
	if err := c.checkTerm(); err != nil {
		return nil, err
	}
	ctx := c.ctx
	if req.api.survivesDisconnect || req.overtaken {
		ctx = c.srv.ctx
	}
	switch req.body.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.OffsetFetchRequest:
		if groups := coordinator.GroupIDs(req.body); len(groups) == 1 {
			c.awaitOutage(groups[0])
		}
	}
	if resp, ok := c.forward(ctx, req); ok {
		return resp, nil
	}
	return req.api.handle(c, ctx, req)
}

// panicked logs a handler panic and returns an error that closes only this connection, as
// net/http does.
func (c *conn) panicked(req *request, p any) error {
	req.frame = nil // an append may still read it, so it must not be recycled
	c.log.Error("BUG: a handler panicked", "request", req.api.name, "version", req.version, "panic", p, "stack", string(debug.Stack()))
	return fmt.Errorf("handling %s: panic: %v", req.api.name, p)
}

var (
	// errDisconnected means that the client closed the connection.
	errDisconnected = errors.New("connection closed by the client")
	errIdle         = errors.New("idle for too long")
)
