// Package peerlink carries concurrent calls from one broker to another over one connection. The caller
// uses [Connect] and [Client.Call], and the other broker [Serve].
//
// A call ends in one of three ways: with its reply, with [ErrDeclined] if it certainly had no effect, or
// with [ErrLost]. Unlike an HTTP/2 stream, a canceled call still gets its reply, so the caller learns what
// it must undo. Frames that are ready together share a write, as the calls of one commit are.
//
// A frame is big-endian: u8 kind | u64 call | u32 length | payload.
package peerlink

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

type kind uint8

const (
	// From the client:
	kindPing    kind = iota + 1
	kindCall         // the request
	kindCancel       // the text of the cause
	kindEndWait      // see Call.Waits
	kindFetch        // asks for a reply that was announced

	// From the server:
	kindStatus   // a Status, in response to a ping; Handler.Report is in place of the call
	kindDeclined // the call had no effect
	kindAnnounce // u32: the size of a reply that needs several chunks
	kindChunk    // a part of it
	kindReply    // a reply, or its last chunk
)

const (
	// RequestBytesMax limits a request.
	RequestBytesMax = 4 << 20
	// chunkBytes keeps a large reply from delaying the others.
	chunkBytes  = 64 << 10
	headerBytes = 1 + 8 + 4

	// Silence is counted in ticks, so that a process that was itself paused does not blame the other end.
	tick         = 250 * time.Millisecond
	suspectTicks = 4 // no call starts or waits any longer
	deadTicks    = 8 // the connection is closed
)

const (
	// leaseTime is how long after the client's last timely frame a server may still act on its calls.
	leaseTime = deadTicks * tick
	// LeaseOver is the time after the loss or cancellation of a call by which its [Call.Lease] has ended. It allows
	// for a frame that was on its way.
	LeaseOver = leaseTime + time.Second
)

var errSilent = fmt.Errorf("no response for %v", deadTicks*tick)

type frame struct {
	kind    kind
	call    uint64
	payload []byte
}

// conn is either end of a connection.
type conn struct {
	ctx     context.Context // ends when the connection is closed, with the reason
	close   context.CancelCauseFunc
	nc      net.Conn
	in      *bufio.Reader
	silence atomic.Int32 // ticks since bytes last arrived
	wake    chan struct{}
	running sync.WaitGroup

	mu   sync.Mutex
	next *write // guarded by mu; nil once the connection is closed
}

// write is the frames that share one write.
type write struct {
	bytes []byte
	taken chan struct{} // closed when the write begins, or never will
	begun bool          // valid after taken
}

func newConn(ctx context.Context, nc net.Conn) *conn {
	c := &conn{nc: nc, wake: make(chan struct{}, 1), next: &write{taken: make(chan struct{})}}
	c.ctx, c.close = context.WithCancelCause(ctx)
	c.in = bufio.NewReaderSize(c, chunkBytes)
	return c
}

// start calls onFrame and onTick, which must not block, until the connection is closed.
func (c *conn) start(onFrame func(frame), onTick, afterLastFrame func()) {
	c.running.Go(c.writeLoop)
	c.running.Go(func() { c.watch(onTick) })
	c.running.Go(func() {
		c.close(c.readLoop(onFrame))
		afterLastFrame()
	})
}

// Read notes every sign of life, also within a large frame.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.nc.Read(p)
	c.silence.Store(0)
	return n, err
}

func (c *conn) suspect() bool { return c.silence.Load() >= suspectTicks }

func (c *conn) watch(onTick func()) {
	defer c.nc.Close()
	defer func() { _ = c.nc.SetDeadline(time.Unix(1, 0)) }() // closing TLS may block
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-ticker.C:
		}
		silence := c.silence.Add(1)
		if silence > deadTicks {
			c.close(errSilent)
		}
		onTick()
	}
}

func (c *conn) readLoop(onFrame func(frame)) error {
	var header [headerBytes]byte
	for {
		if _, err := io.ReadFull(c.in, header[:]); err != nil {
			return err
		}
		f, size := frame{kind: kind(header[0]), call: binary.BigEndian.Uint64(header[1:])}, binary.BigEndian.Uint32(header[9:])
		if size > RequestBytesMax || f.kind == kindStatus && size != 1 || f.kind == kindAnnounce && size != 4 {
			return errors.New("received a malformed frame")
		}
		f.payload = make([]byte, size)
		if _, err := io.ReadFull(c.in, f.payload); err != nil {
			return err
		}
		onFrame(f)
	}
}

// send queues a frame without blocking. It returns nil if the connection is closed.
func (c *conn) send(k kind, call uint64, payload []byte) *write {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.next
	if w == nil {
		return nil
	}
	if len(w.bytes) == 0 {
		c.wake <- struct{}{} // the writer took the last signal before it began this write
	}
	w.bytes = binary.BigEndian.AppendUint64(append(w.bytes, byte(k)), call)
	w.bytes = append(binary.BigEndian.AppendUint32(w.bytes, uint32(len(payload))), payload...)
	return w
}

// await waits until the write begins. If it reports false, the other end gets none of its frames.
func (w *write) await() (begun bool) {
	if w == nil {
		return false
	}
	<-w.taken
	return w.begun
}

func (c *conn) writeLoop() {
	var spare []byte
	for {
		select {
		case <-c.wake:
			runtime.Gosched() // the other calls of a commit are about to send too
		case <-c.ctx.Done():
		}
		c.mu.Lock()
		w := c.next
		c.next, w.begun = nil, c.ctx.Err() == nil
		if w.begun {
			c.next = &write{bytes: spare[:0], taken: make(chan struct{})}
		}
		c.mu.Unlock()
		close(w.taken)
		if !w.begun {
			return
		}
		if _, err := c.nc.Write(w.bytes); err != nil {
			c.close(err)
		}
		spare, w.bytes = w.bytes, nil // a waiting call keeps w
		if cap(spare) > RequestBytesMax {
			spare = nil
		}
	}
}
