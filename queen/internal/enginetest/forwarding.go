package enginetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Forwarding registers a broker for Link.
func Forwarding(c *queen.Config) {
	c.Broker.Endpoints = &store.Endpoints{PeerKey: rand.Text(), Forwarding: cluster.ForwardProtocol}
}

// Links are the connections between some brokers.
type Links struct {
	Busy atomic.Bool // makes the brokers short of CPU
	// LoseReplyWith, if set, cuts a connection instead of passing the next reply with this text.
	LoseReplyWith atomic.Pointer[string]

	mu    sync.Mutex
	conns []net.Conn
}

type lossyConn struct {
	net.Conn
	links *Links
}

func (c lossyConn) Write(p []byte) (int, error) {
	if text := c.links.LoseReplyWith.Load(); text != nil && bytes.Contains(p, []byte(*text)) {
		c.links.LoseReplyWith.Store(nil)
		return len(p), c.Close()
	}
	return c.Conn.Write(p)
}

// Cut closes the open connections. The brokers then make new ones.
func (l *Links) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
}

// Link starts the routers of brokers that have the ids from 1 on, and waits until all forward to the first.
func Link(t *testing.T, brokers ...*Broker) *Links {
	t.Helper()
	l, began := &Links{}, time.Now()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	for _, b := range brokers {
		router := b.Router
		router.TolerateStalls()
		router.SetCPUClock(func() time.Duration {
			if l.Busy.Load() {
				return time.Since(began)
			}
			return 0
		})
	}
	for _, b := range brokers { // a router serves as soon as another has started
		router := b.Router
		router.Start(t.Context(), func(_ context.Context, to queentype.Broker, protocol string) (net.Conn, error) {
			if protocol != cluster.ForwardProtocol {
				return nil, errors.ErrUnsupported
			}
			near, far := net.Pipe()
			serving.Go(func() { brokers[to.ID-1].Router.Serve(t.Context(), lossyConn{far, l}) })
			l.mu.Lock()
			defer l.mu.Unlock()
			l.conns = append(l.conns, near)
			return near, nil
		})
		t.Cleanup(func() { _ = router.Close(context.Background()) })
	}
	for _, b := range brokers {
		poll.Until(t, "the first broker is preferred", func() bool { return b.Router.Target("") == 1 })
	}
	return l
}
