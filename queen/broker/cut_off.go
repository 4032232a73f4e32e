package broker

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"queenmq/store/delay"
)

const (
	rejoinPoll = 10 * time.Millisecond
	// rebindMax is how long another socket may keep the port before the broker gives up.
	rebindMax = 10 * time.Second
)

// termListener closes a Kafka port while the broker is cut off, and binds it again afterwards. KafkaJS and kafka-go
// keep returning to a broker for as long as it accepts their connections. Only one goroutine may call Accept.
type termListener struct {
	addr net.Addr
	term func() context.Context // see queen.Services.Term
	ctx  context.Context        // ends with Close
	stop context.CancelFunc

	mu     sync.Mutex
	socket net.Listener // written under mu, and only by Accept
	closed bool         // the end of a term has closed socket; owned by Accept
}

func newTermListener(socket net.Listener, term func() context.Context) *termListener {
	l := &termListener{addr: socket.Addr(), term: term, socket: socket}
	l.ctx, l.stop = context.WithCancel(context.Background()) //nolint:forbidigo // it ends with Close
	return l
}

func (l *termListener) Addr() net.Addr { return l.addr }

func (l *termListener) Close() error {
	l.stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.socket.Close()
}

func (l *termListener) Accept() (net.Conn, error) {
	for {
		if l.closed {
			if err := l.rebind(); err != nil {
				return nil, err
			}
		}
		socket := l.socket
		keepOpen := context.AfterFunc(l.term(), func() { _ = socket.Close() })
		c, err := socket.Accept()
		l.closed = !keepOpen()
		if err == nil || !l.closed {
			return c, err
		}
	}
}

// rebind waits for the next term, and listens again.
func (l *termListener) rebind() error {
	for l.term().Err() != nil && l.ctx.Err() == nil {
		delay.Sleep(l.ctx, rejoinPoll)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for began := time.Now(); l.ctx.Err() == nil; delay.Sleep(l.ctx, rejoinPoll) {
		socket, err := new(net.ListenConfig).Listen(l.ctx, "tcp", l.addr.String())
		if err == nil {
			l.socket, l.closed = socket, false
			return nil
		}
		if time.Since(began) > rebindMax {
			return fmt.Errorf("%w while the broker was cut off, and the port cannot be bound again: %w", net.ErrClosed, err)
		}
	}
	return net.ErrClosed
}
