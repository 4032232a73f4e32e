package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/connpool"
)

// writeRows runs one write call in autocommit mode and collects its rows. verb
// names the call in errors and in the log. Success means that the synchronous standby
// has everything the call wrote or read.
func writeRows[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	return pollRows(ctx, db, lane, verb, scan, replicated(sql), args...)
}

// pollRows is writeRows for polls and background work: a call that finds nothing
// to do writes no WAL and does not wait for the standby.
func pollRows[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	rows, _, err := collect(ctx, db, lane, verb, db.writeError, scan, sql, args)
	return rows, err
}

// readRows runs one read and collects its rows. verb names the read in errors and in the log.
func readRows[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	rows, _, err := collect(ctx, db, lane, verb, db.readError, scan, sql, args)
	return rows, err
}

// collect implements pollRows and readRows. translate is db.writeError or db.readError. epoch is
// the database epoch of the connection that ran the statement.
func collect[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, translate func(string, *pgx.Conn, error) error,
	scan pgx.RowToFunc[T], sql string, args []any,
) (res []T, epoch int32, err error) {
	conn, err := lane.Acquire(ctx)
	if err != nil {
		return nil, 0, db.acquireError(verb, err)
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	rows, err := conn.Query(ctx, sql, args...)
	if err == nil {
		res, err = pgx.CollectRows(rows, scan)
	}
	if err := translate(verb, conn.Conn(), err); err != nil {
		return nil, 0, err
	}
	return res, incarnationOf(conn.Conn()).Epoch, nil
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

// noColumns scans the row of a function that returns no value.
func noColumns(pgx.CollectableRow) (struct{}, error) { return struct{}{}, nil }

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
