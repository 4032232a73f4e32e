package store

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// listenConnsMin is the smallest pool that can spare connections for listening.
	listenConnsMin = 8
	listenersMax   = 2                // for hints and for the outbox
	listenCheck    = time.Second      // interval at which a listener asks whether to go on
	listenPing     = 10 * time.Second // interval of the pings that find a dead connection
)

// listener is a connection that receives notifications.
type listener struct {
	db     *DB
	conn   *pgx.Conn
	pinged time.Time
}

// listen runs the statement start on a spare connection, and then repeats step. It holds the connection until
// ctx ends, wanted reports false, the connection fails or the pool cannot spare it.
func (db *DB) listen(ctx context.Context, verb, start string, wanted func() bool, step func(*listener) error) error {
	proceed := func() bool { return ctx.Err() == nil && db.pool.Stats().Limit >= listenConnsMin && wanted() }
	if !proceed() {
		return nil
	}
	held, err := db.listeners.Acquire(ctx)
	if err != nil {
		return db.acquireError(verb, err)
	}
	defer held.Discard()
	l := &listener{db: db, conn: held.Conn(), pinged: time.Now()}
	_, err = l.exec(ctx, start)
	for err == nil && proceed() && db.usable(l.conn) {
		err = step(l)
		if err == nil && time.Since(l.pinged) >= listenPing {
			l.pinged = time.Now()
			_, err = l.exec(ctx, ";")
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	return nil
}

// exec runs a statement without parameters, and returns the number of its rows.
func (l *listener) exec(ctx context.Context, sql string) (rows int64, err error) {
	ctx, cancel := l.db.withResponseTimeout(ctx)
	defer cancel()
	tag, err := l.conn.Exec(ctx, sql)
	return tag.RowsAffected(), err
}

// receive passes on notifications until the timeout, or until more returns false.
func (l *listener) receive(ctx context.Context, timeout time.Duration, more func(*pgconn.Notification) bool) error {
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		n, err := l.conn.WaitForNotification(wait)
		switch {
		case n != nil && !more(n):
			return err
		case wait.Err() != nil && !l.conn.IsClosed():
			return nil
		case err != nil:
			return err
		}
	}
}
