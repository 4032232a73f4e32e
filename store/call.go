package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/connpool"
)

// query runs a statement in autocommit mode and returns its rows. A result of one column is scanned into Row, and
// a result of several into Row's fields of the same names. A Row of struct{} ignores the columns.
//
// It panics unless args has exactly the statement's parameters.
func query[Row any](ctx context.Context, db *DB, s *sqlStatement, args namedArgs) ([]Row, error) {
	return queryRows(ctx, db, s, args, scanColumns[Row])
}

// scanColumns scans a row as query describes.
func scanColumns[Row any](row pgx.CollectableRow) (none Row, err error) {
	switch _, ignored := any((*Row)(nil)).(*struct{}); {
	case ignored:
		return none, nil
	case len(row.FieldDescriptions()) == 1:
		return pgx.RowTo[Row](row)
	default:
		return pgx.RowToStructByName[Row](row)
	}
}

// queryRows is query with a function that scans a row.
func queryRows[Row any](ctx context.Context, db *DB, s *sqlStatement, args namedArgs, scan pgx.RowToFunc[Row]) ([]Row, error) {
	rows, _, err := queryWithEpoch(ctx, db, s, args, scan)
	return rows, err
}

// queryWithEpoch implements query. epoch is the database epoch of the connection that ran the statement.
func queryWithEpoch[Row any](ctx context.Context, db *DB, s *sqlStatement, args namedArgs, scan pgx.RowToFunc[Row]) (res []Row, epoch int32, err error) {
	conn, err := db.acquire(ctx, s)
	if err != nil {
		return nil, 0, err
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	rows, err := conn.Query(ctx, s.text, s.bind(args)...)
	if err == nil {
		res, err = pgx.CollectRows(rows, scan)
	}
	if err := db.callError(s, conn.Conn(), err); err != nil {
		return nil, 0, err
	}
	return res, incarnationOf(conn.Conn()).Epoch, nil
}

// acquire takes a connection from the statement's pool. A call that needs the connection itself, for example to
// put its epoch in the arguments, uses acquire and callError as queryWithEpoch does.
func (db *DB) acquire(ctx context.Context, s *sqlStatement) (*connpool.Conn, error) {
	if s.kind == kindOptional && db.denials.recent(s) {
		return nil, ErrDenied
	}
	conn, err := db.lane(s).Acquire(ctx)
	if err != nil {
		return nil, db.acquireError(s.action, err)
	}
	return conn, nil
}

func (db *DB) lane(s *sqlStatement) *connpool.Lane {
	switch s.pool {
	case poolRead:
		return db.read
	case poolBulkRead:
		return db.bulkRead
	case poolWrite:
		return db.write
	case poolAppends:
		return db.appends
	case poolAdmin:
		return db.admin
	case poolHeartbeat:
		return db.heartbeat
	}
	panic("BUG: statement " + s.name + " has no pool")
}

// callError translates the error of a call by the kind of its statement. It must also be called on success; see
// writeError.
func (db *DB) callError(s *sqlStatement, conn *pgx.Conn, err error) error {
	switch {
	case s.kind == kindOptional && isDenied(err):
		first := db.denials.record(s)
		if first {
			db.cfg.Log.Info("PostgreSQL denies a system function or view; continuing without it", "call", s.action, "error", err)
		}
		return ErrDenied
	case s.kind == kindOptional, s.kind == kindRead:
		return db.readError(s.action, conn, err)
	default:
		return db.writeError(s.action, conn, err)
	}
}

// responseGrace is how long the client waits for a response beyond the server's statement timeout.
const responseGrace = 5 * time.Second

// withResponseTimeout sets a client-side deadline for the next statement. The server ends a statement at
// StatementTimeout, so a response that is much later will never arrive. This happens when the
// backend is frozen or a proxy drops the response, and TCP keepalives detect neither.
//
// Appends, transactions and timer firing do not use it, because they upload a lot of data before
// the statement starts. Their callers set the deadline.
func (db *DB) withResponseTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, db.cfg.StatementTimeout+responseGrace)
}

// only returns the single row of a result, or ErrNotFound if there is none.
func only[T any](rows []T, err error) (T, error) {
	var zero T
	if err != nil {
		return zero, err
	}
	if len(rows) == 0 {
		return zero, ErrNotFound
	}
	return rows[0], nil
}

// found is like only for a JSON result. It also returns ErrNotFound for a JSON null.
func found[T any](rows []*T, err error) (T, error) {
	p, err := only(rows, err)
	if err == nil && p == nil {
		err = ErrNotFound
	}
	if err != nil {
		var zero T
		return zero, err
	}
	return *p, nil
}

// orMinus1 converts a nullable column, with -1 for NULL.
func orMinus1(p *int64) int64 {
	if p == nil {
		return -1
	}
	return *p
}

// column makes an array parameter of one value per row.
func column[Row, T any](rows []Row, value func(*Row) T) []T {
	out := make([]T, len(rows))
	for i := range rows {
		out[i] = value(&rows[i])
	}
	return out
}

// orNull converts v to a parameter, with NULL for the zero value.
func orNull[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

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

// AwaitStandby returns once the synchronous standby, if there is one, has every
// commit that was visible before the call. Use it before telling a client, from a
// read alone, that a change has already been made.
func (db *DB) AwaitStandby(ctx context.Context) error {
	_, err := query[bool](ctx, db, standbyWaitSQL, nil)
	return err
}
