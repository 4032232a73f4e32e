package connpool

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	pingAfter    = time.Second // of idleness
	pingTimeout  = time.Second
	closeTimeout = time.Second
)

// Conn is an acquired connection.
type Conn struct {
	conn       *pgx.Conn
	lane       *Lane // the lane that uses it, or used it last
	generation int
	idleSince  time.Time
	expires    time.Time
}

// Conn returns the underlying connection.
func (c *Conn) Conn() *pgx.Conn { return c.conn }

// Query calls [pgx.Conn.Query].
func (c *Conn) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return c.conn.Query(ctx, sql, args...)
}

// QueryRow calls [pgx.Conn.QueryRow].
func (c *Conn) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return c.conn.QueryRow(ctx, sql, args...)
}

// Release returns the connection to the pool. Call it exactly once.
func (c *Conn) Release() {
	pc := c.conn.PgConn()
	c.release(!pc.IsClosed() && !pc.IsBusy() && pc.TxStatus() == 'I')
}

// Discard is Release for a connection whose session must not be used again.
func (c *Conn) Discard() { c.release(false) }

func (c *Conn) release(reusable bool) {
	p := c.lane.pool
	c.idleSince = time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if reusable {
		p.responded = c.idleSince
	}
	expired := c.idleSince.After(c.expires) && p.backoff == 0 // a full server might not replace it
	if reusable && !expired && c.generation == p.generation {
		p.idle = append(p.idle, c)
	} else {
		p.discard(c)
	}
	c.lane.addInUse(-1)
	p.dispatch()
}

// keepOrDiscard tests a connection that was just taken, and discards it unless it works.
func (c *Conn) keepOrDiscard(ctx context.Context) (kept bool) {
	p := c.lane.pool
	if !p.cfg.Usable(c.conn) {
		c.release(false)
		return false
	}
	if !c.needsPing() {
		return true
	}
	ping, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if c.conn.Ping(ping) == nil {
		return true
	}
	if ctx.Err() == nil { // the others are probably dead too, and each could cost a timeout
		p.mu.Lock()
		p.discardIdle((*Conn).needsPing)
		p.mu.Unlock()
	}
	c.release(false)
	return false
}

func (c *Conn) needsPing() bool { return time.Since(c.idleSince) > pingAfter }

// discardIdle discards the idle connections that match, oldest first. The caller holds mu.
func (p *Pool) discardIdle(match func(*Conn) bool) {
	p.idle = slices.DeleteFunc(p.idle, func(c *Conn) bool {
		if !match(c) {
			return false
		}
		p.discard(c)
		return true
	})
}

// discard closes a connection in the background, and then frees its slot. The caller holds mu.
func (p *Pool) discard(c *Conn) {
	if c.generation == p.generation {
		p.live--
	}
	p.wg.Go(func() {
		Disconnect(p.ctx, c.conn.PgConn())
		p.mu.Lock()
		p.slots--
		p.retryAt = time.Time{}
		p.dispatch()
		p.mu.Unlock()
		<-c.conn.PgConn().CleanupDone() // pgx gives up after 15 seconds
	})
}

// Disconnect closes a connection, even if ctx has ended. It waits briefly for the server to
// hang up, because the connection counts against the server's limits until then.
func Disconnect(ctx context.Context, conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if !conn.IsClosed() && conn.Conn().SetDeadline(time.Now().Add(closeTimeout)) == nil {
		conn.Frontend().Send(&pgproto3.Terminate{})
		if conn.Frontend().Flush() == nil {
			_, _ = io.Copy(io.Discard, conn.Conn())
		}
	}
	_ = conn.Close(ctx)
	select {
	case <-conn.CleanupDone(): // after an interrupted query, pgx first sends a cancel request
	case <-ctx.Done():
	}
}
