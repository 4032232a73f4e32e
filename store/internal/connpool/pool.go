// Package connpool shares a limited number of PostgreSQL connections between kinds of work.
// Call [New], add a [Lane] for each kind, and take connections with [Lane.Acquire].
//
// It differs from pgxpool in three ways. Lanes take turns, so none can starve another. One
// open connection is kept for the urgent lane. And a caller is not tied to a connection
// attempt: it gets whichever connection is free first, so a full server only makes it wait.
package connpool

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrClosed is returned by Acquire after Close.
var ErrClosed = errors.New("connection pool is closed")

// Config holds the settings of a Pool. All fields are required.
type Config struct {
	// Max limits the connections, including those being opened or closed.
	Max int
	// Connect opens a connection. It must time out by itself.
	Connect func(context.Context) (*pgx.Conn, error)
	// Usable reports whether an open connection may still be handed out.
	Usable func(*pgx.Conn) bool
	// IsRefusal reports whether an error of Connect means that the server is full.
	IsRefusal func(error) bool
	// OnRefusal is called when refusals begin while the pool holds connections.
	OnRefusal func(err error, held int)
}

// Pool is a set of connections. It is safe for concurrent use.
type Pool struct {
	cfg  Config
	ctx  context.Context // ends with Close
	stop context.CancelFunc
	wg   sync.WaitGroup // goroutines and connections in use

	mu         sync.Mutex // guards the fields below, and the state of the lanes
	lanes      []*Lane
	urgent     *Lane   // nil until the urgent lane is first used
	spare      *Lane   // may be nil
	laneTotal  int     // the sum of the ordinary lanes' maximums
	idle       []*Conn // most recently used last
	slots      int     // connections in any state
	live       int     // idle or in use, and of the current generation
	dialing    int
	responded  time.Time // when a connection was last opened, or released in working order
	generation int       // raised by Reset
	serial     uint64    // orders waiters, turns and connection attempts

	limit      int // Max, or less while the server is short of connections
	limitUntil time.Time
	backoff    time.Duration // positive from a refusal until the next new connection
	retryAt    time.Time
	refusals   int64
}

// New returns an empty pool. Only the values of ctx are used.
func New(ctx context.Context, cfg Config) *Pool {
	p := &Pool{cfg: cfg, limit: cfg.Max}
	p.ctx, p.stop = context.WithCancel(context.WithoutCancel(ctx))
	p.wg.Go(p.run)
	return p
}

// Close fails waiting callers and closes all connections. It waits for those in use.
func (p *Pool) Close() {
	p.mu.Lock()
	p.stop()
	for _, l := range p.lanes {
		for l.first() != nil {
			l.wake(nil, ErrClosed)
		}
	}
	p.mu.Unlock()
	p.Reset()
	p.wg.Wait()
}

// Reset closes idle connections now, and the others when they are released.
func (p *Pool) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.discardIdle(func(*Conn) bool { return true })
	p.generation++
	p.live, p.backoff = 0, 0
	p.dispatch()
}

// Stats describes a pool.
type Stats struct {
	Open     int   // connections that are idle or in use
	Limit    int   // how many it can have at present
	Refusals int64 // connection attempts that found the server full
}

// Stats returns the current state.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{Open: p.live, Limit: p.capacity(), Refusals: p.refusals}
}

// Silent reports whether callers are waiting for the server, and none has been served for so long.
func (p *Pool) Silent(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.slots > len(p.idle) && !p.responded.IsZero() && time.Since(p.responded) > d
}

// dispatch hands idle connections to waiters and resizes the pool. It follows every change
// of state, so no waiter is left that could be served. The caller holds mu.
func (p *Pool) dispatch() {
	for p.live > p.limit && len(p.idle) > p.reserved() {
		p.discard(p.idle[0])
		p.idle = slices.Delete(p.idle, 0, 1)
	}
	for l := p.nextLane(); l != nil; l = p.nextLane() {
		l.wake(l.take(), nil)
	}
	p.grow()
}

// nextLane returns the lane whose turn it is, or nil if no waiter can be served.
func (p *Pool) nextLane() (next *Lane) {
	for _, l := range p.lanes {
		switch {
		case l.first() == nil || !l.canTake():
		case l.urgent:
			return l
		case next == nil || l.lastTurn < next.lastTurn:
			next = l
		}
	}
	return next
}

// reserved returns how many idle connections only the urgent lane may take. If the server
// allows only one connection, all lanes must share it. The caller holds mu.
func (p *Pool) reserved() int {
	if p.urgent == nil || p.urgent.inUse > 0 || p.capacity() == 1 {
		return 0
	}
	return 1
}
