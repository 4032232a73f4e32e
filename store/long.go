package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// resetTimeout limits the statement that restores a session's settings.
const resetTimeout = 5 * time.Second

// long runs a call, named verb, with a longer statement timeout. Such calls leave one
// admin connection free, so that partitions can be created while dedup windows are read.
// The statement stuck_sessions_end recognizes their reads by the tables that they lock.
// The error of f is returned unchanged.
func (db *DB) long(ctx context.Context, verb string, timeout time.Duration, f func(context.Context, *pgx.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	pooled, err := db.longAdmin.Acquire(ctx)
	if err != nil {
		return db.acquireError(verb, err)
	}
	defer pooled.Release()
	conn := pooled.Conn()
	if _, err := conn.Exec(ctx, fmt.Sprintf("SET statement_timeout = %d", timeout.Milliseconds())); err != nil {
		return db.readError(verb, conn, err)
	}
	err = f(ctx, conn)
	if conn.IsClosed() {
		return err
	}
	// ctx may have ended between two statements of f, which leaves the connection open. It must not
	// return to the pool with the long timeout.
	ctx, cancelReset := context.WithTimeout(context.WithoutCancel(ctx), resetTimeout)
	defer cancelReset()
	_, reset := conn.Exec(ctx, fmt.Sprintf("SET statement_timeout = %d", db.cfg.StatementTimeout.Milliseconds()))
	if reset != nil {
		_ = conn.Close(ctx)
	}
	return errors.Join(err, db.readError(verb, conn, reset))
}
