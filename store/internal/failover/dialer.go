// Package failover moves a connection pool from a primary that has stopped responding to a promoted
// standby. [Search] finds that standby, and [Dialer.Abandon] ends the calls that still wait for the
// former primary. Without them, each call and each connection attempt would wait for its own timeout.
package failover

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// refuseFor is how long dials to abandoned addresses fail at once. pgx dials a cancel request for
// each broken connection, and the pool waits for that before it replaces the connection.
const refuseFor = time.Second

var errAbandoned = errors.New("another host has become the primary")

// Dialer opens network connections that can be closed together. It is safe for concurrent use.
type Dialer struct {
	dial pgconn.DialFunc

	mu        sync.Mutex // guards the fields below, and the Conn of each link
	links     map[*link]struct{}
	closed    map[string]bool // the dialed addresses whose connections the latest Abandon closed
	abandoned time.Time
}

// link is a connection, or an attempt while Conn is nil.
type link struct {
	net.Conn
	dialer  *Dialer
	address string
	cancel  context.CancelFunc
}

// NewDialer wraps a dial function.
func NewDialer(dial pgconn.DialFunc) *Dialer { return &Dialer{dial: dial, links: map[*link]struct{}{}} }

// Dial is a pgconn.DialFunc.
func (d *Dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := &link{dialer: d, address: address, cancel: cancel}
	d.mu.Lock()
	if d.closed[address] && time.Since(d.abandoned) < refuseFor {
		d.mu.Unlock()
		return nil, errAbandoned
	}
	d.links[l] = struct{}{}
	d.mu.Unlock()

	conn, err := d.dial(ctx, network, address)

	d.mu.Lock()
	defer d.mu.Unlock()
	if _, wanted := d.links[l]; !wanted {
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		return nil, errAbandoned
	}
	if err != nil {
		delete(d.links, l)
		return nil, err
	}
	l.Conn = conn
	return l, nil
}

func (l *link) Close() error {
	l.dialer.mu.Lock()
	delete(l.dialer.links, l)
	l.dialer.mu.Unlock()
	return l.Conn.Close()
}

// Abandon closes the connections and ends the attempts to all remote addresses but one.
func (d *Dialer) Abandon(except string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed, d.abandoned = map[string]bool{}, time.Now()
	for l := range d.links {
		if l.address == except || l.Conn != nil && l.RemoteAddr().String() == except { // the spellings can differ
			continue
		}
		delete(d.links, l)
		l.cancel()
		if l.Conn != nil {
			d.closed[l.address] = true
			_ = l.Conn.Close() // its user gets the error
		}
	}
}
