package connpool

import (
	"container/list"
	"context"
	"fmt"
	"slices"
	"time"
)

// Lane is one kind of work. Its callers are served in arrival order.
type Lane struct {
	pool   *Pool
	parent *Lane // set for a part of another lane
	max    int
	urgent bool
	slow   bool
	spare  bool

	// Guarded by pool.mu. A part also counts in its parent's inUse, and its waits only there.
	waiters  list.List // of *waiter
	lastTurn uint64
	inUse    int
	waits    int64
	waitTime time.Duration
}

type waiter struct {
	serial uint64
	ready  chan struct{} // closed once conn or err is set
	conn   *Conn
	err    error
}

// Lane adds a lane that uses up to n connections at a time.
func (p *Pool) Lane(n int) *Lane { return p.add(&Lane{max: n}) }

// UrgentLane adds the one lane that is served before all others. From its first use, the
// others leave it an open connection.
func (p *Pool) UrgentLane(n int) *Lane { return p.add(&Lane{max: n, urgent: true}) }

// SpareLane adds the one lane for optional work. The pool is not sized for it.
func (p *Pool) SpareLane(n int) *Lane { return p.add(&Lane{max: n, spare: true}) }

// Part adds a lane that shares l's connections and takes turns with l.
func (l *Lane) Part() *Lane { return l.pool.add(&Lane{max: l.max, parent: l}) }

// Slow adds a part for the slow calls of l, which use up to n of its connections.
func (l *Lane) Slow(n int) *Lane { return l.pool.add(&Lane{max: n, parent: l, slow: true}) }

func (p *Pool) add(l *Lane) *Lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.pool = p
	p.lanes = append(p.lanes, l)
	if l.spare {
		p.spare = l
	} else if l.parent == nil && !l.urgent {
		p.laneTotal += l.max
	}
	return l
}

// Acquire returns a connection. The caller must release it before acquiring another.
func (l *Lane) Acquire(ctx context.Context) (*Conn, error) {
	for ctx.Err() == nil {
		c, err := l.await(ctx)
		if err != nil {
			return c, err
		}
		kept := c.keepOrDiscard(ctx)
		if kept {
			return c, nil
		}
	}
	return nil, ctx.Err()
}

func (l *Lane) await(ctx context.Context) (*Conn, error) {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if l.urgent {
		p.urgent = l
	}
	if l.canTake() {
		return l.take(), nil
	}
	p.serial++
	w := &waiter{serial: p.serial, ready: make(chan struct{})}
	queued, began := l.waiters.PushBack(w), time.Now()
	l.root().waits++
	p.grow()

	p.mu.Unlock()
	select {
	case <-w.ready:
	case <-ctx.Done():
	}
	p.mu.Lock()

	l.root().waitTime += time.Since(began)
	if w.conn == nil && w.err == nil {
		l.waiters.Remove(queued)
		return nil, fmt.Errorf("wait for a database connection (%d open, limit %d): %w", p.live, p.cfg.Max, ctx.Err())
	}
	return w.conn, w.err
}

// LaneStats describes a lane together with its parts.
type LaneStats struct {
	InUse    int
	Idle     int // idle connections that this lane used last
	Limit    int
	Waits    int64
	WaitTime time.Duration
}

// Stats returns the current state.
func (l *Lane) Stats() LaneStats {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	s := LaneStats{InUse: l.inUse, Limit: l.limit(), Waits: l.waits, WaitTime: l.waitTime}
	for _, c := range l.pool.idle {
		if c.lane.root() == l {
			s.Idle++
		}
	}
	return s
}

func (l *Lane) root() *Lane {
	if l.parent != nil {
		return l.parent
	}
	return l
}

// The methods below need pool.mu.

// limit returns how many connections the lane may use now. In a pool too small for all
// lanes, each leaves a connection to the others, and a slow lane gets a third.
func (l *Lane) limit() int {
	capacity := l.pool.capacity()
	shared := capacity - 1 // without the urgent lane's
	if spare := l.pool.spare; spare != nil {
		shared -= spare.inUse
	}
	switch {
	case capacity >= l.pool.laneTotal:
		return l.max
	case l.slow:
		return max(1, min(l.max, shared/3))
	default:
		return max(1, min(l.max, shared-1))
	}
}

// allowance returns how many more connections the lane may take.
func (l *Lane) allowance() int {
	n := max(0, l.limit()-l.inUse)
	if l.parent != nil {
		return min(n, l.parent.allowance())
	}
	return n
}

func (l *Lane) canTake() bool {
	idle := len(l.pool.idle)
	if !l.urgent {
		idle -= l.pool.reserved()
	}
	return idle > 0 && l.allowance() > 0
}

// take removes an idle connection. It prefers one that has the lane's statements prepared,
// and then the most recently used, so that surplus connections time out.
func (l *Lane) take() *Conn {
	p := l.pool
	at := len(p.idle) - 1
	for i, c := range p.idle {
		if c.lane.root() == l.root() {
			at = i
		}
	}
	c := p.idle[at]
	p.idle = slices.Delete(p.idle, at, at+1)
	p.serial++
	c.lane, l.lastTurn = l, p.serial
	l.addInUse(1)
	return c
}

func (l *Lane) addInUse(n int) {
	l.inUse += n
	if l.parent != nil {
		l.parent.inUse += n
	}
	l.pool.wg.Add(n)
}

// first returns the oldest waiter, or nil.
func (l *Lane) first() *waiter {
	if l.waiters.Len() == 0 {
		return nil
	}
	w, _ := l.waiters.Front().Value.(*waiter)
	return w
}

// wake gives the oldest waiter its result.
func (l *Lane) wake(c *Conn, err error) {
	w := l.first()
	l.waiters.Remove(l.waiters.Front())
	w.conn, w.err = c, err
	close(w.ready)
}
