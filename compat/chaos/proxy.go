package chaos

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"queenmq/compat/testkit/proxy"
)

// Proxy is a loopback proxy that injects network faults. It can cut connections, refuse them and
// block their traffic.
//
// In front of PostgreSQL it parses enough of the protocol to know which statement a call runs. It
// can then delay one call while the broker sees a lost connection, or drop the call's response.
//
//	broker ──TCP──► Proxy ──unix or TCP──► PostgreSQL
//	client ──TCP──► Proxy ──TCP──► broker
type Proxy struct {
	server  *proxy.Server
	network string
	plain   bool // forwards bytes without parsing them

	mu      sync.Mutex
	target  string
	conns   map[*proxied]struct{}
	closed  bool
	refuses bool
	shut    [2]chan struct{} // per direction: non-nil while blocked, closed on Resume
	trap    *trap
}

// Way is a direction through a proxy.
type Way int

// There is the direction from client to server, and Back the reverse.
const (
	There Way = iota
	Back
)

// proxied is one connection through the proxy.
type proxied struct {
	client, server net.Conn
	statements     map[string]string // SQL text by prepared statement name
	ended          chan struct{}     // closed when the server has closed its side
	broken         chan struct{}     // closed by close
	pid            atomic.Uint32     // of the PostgreSQL backend
	caught         atomic.Bool       // a trap has caught a call on this connection
	once           sync.Once
}

// NewProxy listens on a free loopback port and forwards to a PostgreSQL server until ctx ends.
// network and target are as for net.Dial, such as "unix" and a socket path.
func NewProxy(ctx context.Context, network, target string) (*Proxy, error) {
	return newProxy(ctx, network, target, false)
}

// NewLink returns a TCP proxy for any protocol. Call Aim to set its target.
func NewLink(ctx context.Context) (*Proxy, error) { return newProxy(ctx, "tcp", "", true) }

func newProxy(ctx context.Context, network, target string, plain bool) (*Proxy, error) {
	p := &Proxy{network: network, target: target, plain: plain, conns: make(map[*proxied]struct{})}
	var err error
	p.server, err = proxy.Listen(ctx, "tcp", "127.0.0.1:0", func(_ context.Context, client net.Conn) { p.serve(ctx, client) })
	if err != nil {
		return nil, fmt.Errorf("proxy: %w", err)
	}
	return p, nil
}

// Addr returns the proxy's listen address, as host:port.
func (p *Proxy) Addr() string { return p.server.Addr().String() }

// Close stops the proxy and closes all its connections.
func (p *Proxy) Close() error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Resume()
	p.Cut()
	return p.server.Close()
}

// Cut closes all current connections. New connections are still accepted.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.close()
	}
}

// Aim sets the target address for new connections.
func (p *Proxy) Aim(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
}

// Refuse closes all current connections, and closes each new one immediately until Admit is called.
func (p *Proxy) Refuse() {
	p.mu.Lock()
	p.refuses = true
	p.mu.Unlock()
	p.Cut()
}

// Admit ends Refuse.
func (p *Proxy) Admit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuses = false
}

// Swallow blocks traffic in the given directions until Resume. Connections stay open and new ones
// are accepted. Blocking both directions makes a black hole. If only Back is blocked, the server
// executes requests and its responses are delayed.
func (p *Proxy) Swallow(ways ...Way) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range ways {
		if p.shut[w] == nil {
			p.shut[w] = make(chan struct{})
		}
	}
}

// Resume ends Swallow. Blocked data is delivered unless its connection was cut.
func (p *Proxy) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for w, shut := range p.shut {
		if shut != nil {
			close(shut)
		}
		p.shut[w] = nil
	}
}

// pass waits until direction w is unblocked. It returns false if the connection is closed first.
func (p *Proxy) pass(c *proxied, w Way) bool {
	for {
		p.mu.Lock()
		shut := p.shut[w]
		p.mu.Unlock()
		if shut == nil {
			return true
		}
		select {
		case <-shut:
		case <-c.broken:
			return false
		}
	}
}

// carry copies data in one direction until EOF or an error. Either side may close at any time.
func (p *Proxy) carry(c *proxied, w Way, to io.Writer, from io.Reader) {
	for data := range proxy.Chunks(from, 32<<10) {
		if !p.pass(c, w) {
			return
		}
		if _, err := to.Write(data); err != nil {
			return
		}
	}
}

func (c *proxied) close() {
	c.once.Do(func() { close(c.broken) })
	_ = c.client.Close()
	_ = c.server.Close()
}

// serve dials the server itself, because that connection outlives the client's if a call is held.
func (p *Proxy) serve(ctx context.Context, client net.Conn) {
	p.mu.Lock()
	target, refuses := p.target, p.refuses
	p.mu.Unlock()
	if refuses {
		return
	}
	server, err := new(net.Dialer).DialContext(ctx, p.network, target)
	if err != nil {
		return // the server is down, so the proxy must look down too
	}
	c := &proxied{
		client: client, server: server, statements: make(map[string]string),
		ended: make(chan struct{}), broken: make(chan struct{}),
	}
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		c.close()
		return
	}
	p.conns[c] = struct{}{}
	p.mu.Unlock()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		held := p.forward(c)
		_ = client.Close()
		if !held {
			_ = server.Close()
		}
	})
	p.backward(c)
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

// backward forwards the server's output. It reads to EOF even after the client has disconnected.
func (p *Proxy) backward(c *proxied) {
	defer close(c.ended)
	defer c.client.Close()
	if p.plain || p.learnBackend(c) {
		p.carry(c, Back, c.client, c.server)
	}
	_, _ = io.Copy(io.Discard, c.server)
}
