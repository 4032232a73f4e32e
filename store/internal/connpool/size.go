package connpool

import (
	"math/rand/v2"
	"time"

	"queenmq/store/delay"
)

const (
	// Min is the smallest size at which no single lane can block the others. A pool does
	// not shrink below it for the sake of other clients.
	Min = 4
	// Spare is how many of the server's connections a pool leaves to other clients.
	Spare = 3

	idleTimeout = 30 * time.Second
	idleKept    = 2 // connections that never time out: one urgent, one for other work

	lifetime       = time.Hour
	lifetimeJitter = 5 * time.Minute

	// The pause after a refusal doubles from the first value to the second. PgBouncer
	// keeps each abandoned attempt in its queue, where it counts as a client.
	backoffMin = 500 * time.Millisecond
	backoffMax = 30 * time.Second
	// limitFor is how long a lowered limit lasts unless it is renewed.
	limitFor = time.Minute
)

// SetHeadroom tells the pool that the server has n connections left. The pool shrinks or
// stops growing to leave Spare of them. open is Stats.Open from before they were counted.
func (p *Pool) SetHeadroom(n, open int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n -= max(0, p.live-open)
	p.setLimit(n)
	if n > 0 {
		p.retryAt = time.Time{}
	}
	if n > Spare {
		p.backoff = 0
	}
	p.dispatch()
}

func (p *Pool) run() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-p.ctx.Done():
			return
		case now := <-tick.C:
			p.expire(now)
		}
	}
}

// expire closes connections that have been idle too long, and lifts an expired limit.
func (p *Pool) expire(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	kept := len(p.idle)
	p.discardIdle(func(c *Conn) bool {
		if p.live <= idleKept || kept <= p.reserved() || now.Sub(c.idleSince) < idleTimeout {
			return false
		}
		kept--
		return true
	})
	if now.After(p.limitUntil) {
		p.limit, p.backoff = p.cfg.Max, 0
	}
	p.dispatch()
}

// dial makes one connection attempt, whose slot is already counted.
func (p *Pool) dial(generation int, serial uint64) {
	conn, err := p.cfg.Connect(p.ctx)
	refused := err != nil && p.cfg.IsRefusal(err)

	p.mu.Lock()
	held := p.live
	report := refused && held > 0 && p.backoff == 0
	p.dialing--
	switch now := time.Now(); {
	case err != nil:
		p.slots--
		p.dialFailed(err, refused, serial)
	case generation != p.generation:
		p.discard(&Conn{conn: conn, generation: generation})
	default:
		p.live++
		p.backoff, p.responded = 0, now
		p.idle = append(p.idle, &Conn{
			conn: conn, lane: p.lanes[0], generation: generation, idleSince: now, expires: now.Add(lifetime + rand.N(lifetimeJitter)),
		})
	}
	p.dispatch()
	p.mu.Unlock()

	if report {
		p.cfg.OnRefusal(err, held)
	}
}

// The methods below need mu.

func (p *Pool) setLimit(headroom int) {
	p.limit = min(p.cfg.Max, max(Min, p.live+headroom-Spare))
	p.limitUntil = time.Now().Add(limitFor)
}

// capacity returns how many connections the lanes can count on.
func (p *Pool) capacity() int {
	if p.backoff > 0 {
		return min(p.limit, p.live)
	}
	return p.limit
}

// grow starts connection attempts for the waiters: two at a time up to Min, and then one,
// so that a burst does not overrun the server's headroom.
func (p *Pool) grow() {
	waiting, wanted := 0, 0
	for _, l := range p.lanes {
		if n := l.waiters.Len(); n > 0 {
			waiting += n
			wanted += min(n, l.allowance())
		}
	}
	switch {
	case waiting == 0, p.backoff > 0 && p.live > 0 && time.Now().Before(p.retryAt):
		return
	case p.backoff > 0:
		wanted = 1 // the refusal has lowered the allowances
	case wanted > 0:
		if p.reserved() > 0 && p.urgent.first() == nil {
			wanted++
		}
		wanted = min(wanted-len(p.idle), 2, max(1, Min-p.live))
	}
	for p.dialing < wanted && p.slots < p.limit {
		p.dialing++
		p.slots++
		generation, serial := p.generation, p.serial
		p.wg.Go(func() { p.dial(generation, serial) })
	}
}

// dialFailed fails the waiters that depended on an attempt. Those that arrived after it
// began get a new attempt.
func (p *Pool) dialFailed(err error, refused bool, serial uint64) {
	if refused {
		p.refusals++
		p.backoff = (delay.Backoff{Min: backoffMin, Max: backoffMax}).After(p.backoff)
		p.retryAt = time.Now().Add(p.backoff)
		p.limitUntil = time.Now().Add(limitFor)
		if p.live >= Min {
			p.setLimit(0)
		}
		if p.live+p.dialing > 0 {
			return
		}
	} else {
		p.backoff = 0
	}
	for _, l := range p.lanes {
		n := l.waiters.Len()
		if p.live > 0 {
			n = min(n, 1, l.allowance()) // the others may still get an open connection
		}
		for ; n > 0 && l.first().serial <= serial; n-- {
			l.wake(nil, err)
		}
	}
}
