package httpapi

import (
	"context"
	"net"
	"sync"
)

// boundedListener limits the number of open connections. Further connections wait in the kernel's
// listen backlog.
type boundedListener struct {
	net.Listener
	slots  chan struct{}
	closed chan struct{}
	once   sync.Once // closes closed
}

func newBoundedListener(l net.Listener, connections int) *boundedListener {
	return &boundedListener{Listener: l, slots: make(chan struct{}, connections), closed: make(chan struct{})}
}

// Close also interrupts an Accept that is waiting for a slot: http.Server waits
// for Accept to return before it closes any connection.
func (l *boundedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// Accept implements net.Listener.
func (l *boundedListener) Accept() (net.Conn, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.slots
		return nil, err
	}
	return &boundedConn{Conn: c, release: sync.OnceFunc(func() { <-l.slots })}, nil
}

// boundedConn is a connection that holds a listener slot and can coalesce writes. net/http sends
// the header and the start of the body in one 4 KiB write, and the rest in another. With joins set,
// both go out in one system call, which wakes the client only once.
type boundedConn struct {
	net.Conn
	release  func()
	endLogin func() // set on listeners with login
	unwatch  func() // set by trackCertificate, in the connection's goroutine
	// Owned by the goroutine that writes the response:
	joins bool   // buffer the next write instead of sending it
	held  []byte // the buffered write, sent together with the following one
}

type connKey struct{}

// joinedMin is the body size from which net/http needs more than one write.
const joinedMin = 4 << 10

// writeJoined writes a response body, in the same system call as the header if possible.
// Content-Length must be set.
func (x *exchange) writeJoined(body []byte) error {
	c, is := x.req.Context().Value(connKey{}).(*boundedConn)
	if !is || len(body) < joinedMin {
		_, err := x.w.Write(body)
		return err
	}
	c.joins = true
	_, err := x.w.Write(body)
	if err == nil {
		err = x.control.Flush() // send whatever net/http has buffered
	}
	c.joins = false
	if err == nil && len(c.held) > 0 { // there was no second write, so send the buffered one
		_, err = c.Write(nil)
	}
	return err
}

// Write implements net.Conn.
func (c *boundedConn) Write(b []byte) (int, error) {
	if instead := malformed(b); instead != nil {
		if _, err := c.Conn.Write(instead); err != nil {
			return 0, err
		}
		return len(b), nil
	}
	if c.joins {
		c.joins, c.held = false, append(c.held, b...)
		return len(b), nil
	}
	if len(c.held) == 0 {
		return c.Conn.Write(b)
	}
	head := len(c.held)
	pieces := net.Buffers{c.held, b}
	c.held = c.held[:0]
	n, err := pieces.WriteTo(c.Conn)
	return max(0, int(n)-head), err
}

// Close implements net.Conn.
func (c *boundedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}

type termKey struct{}

// connContext records a new connection and its term in the context of its requests.
func (s *Server) connContext(ctx context.Context, c net.Conn) context.Context {
	term := s.engine.Term()
	previous := s.term.Swap(&term)
	if previous == nil || *previous != term {
		context.AfterFunc(term, func() {
			s.parked.interrupt(context.Cause(term))
			// This closes the idle connections, whose next requests would be refused.
			s.http.SetKeepAlivesEnabled(false)
			s.http.SetKeepAlivesEnabled(true)
		})
	}
	return context.WithValue(context.WithValue(ctx, connKey{}, c), termKey{}, term)
}

// checkTerm closes the connection after the response if the broker has been cut off since it was opened. It then
// also refuses the request, unless that is read-only.
func (x *exchange) checkTerm(readOnly bool) error {
	term := x.s.engine.Term()
	if opened, ok := x.req.Context().Value(termKey{}).(context.Context); ok {
		term = opened
	}
	if term.Err() == nil {
		return nil
	}
	x.w.Header().Set("Connection", "close")
	if readOnly {
		return nil
	}
	return context.Cause(term)
}
