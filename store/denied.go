package store

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/connpool"
)

// The system functions and views that [Health.Denied] can list.
const (
	SourceSize      = "pg_database_size"
	SourceSessions  = "pg_stat_activity"
	SourcePrepared  = "pg_prepared_xacts"
	SourceDatabases = "pg_database"
	SourceWAL       = "pg_current_wal_lsn"
	SourceStandbys  = "pg_stat_replication"
	SourceSlots     = "pg_replication_slots"
	SourceTables    = "pg_stat_user_tables" // only in a Diagnosis

	SourcePublications = "pg_publication_tables" // only in a Diagnosis
)

// deniedRetry is the pause before a denied query is sent again. Each attempt puts an error
// in the server's log.
const deniedRetry = 10 * time.Minute

var errDenied = errors.New("denied by the server")

// isDenied reports whether the server will keep refusing a query of a system function or
// view. Managed services do not agree on an error code, so every permanent error counts.
func isDenied(err error) bool {
	var pe *pgconn.PgError
	return errors.Is(err, errDenied) || errors.As(err, &pe) && !errors.Is(err, ErrUnavailable) && classify(err, false) == refused
}

// denials remembers when the server last denied each query.
type denials struct {
	mu sync.Mutex
	at map[string]time.Time // by SQL text; guarded by mu
}

func (d *denials) recent(sql string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, ok := d.at[sql]
	return ok && time.Since(at) < deniedRetry
}

func (d *denials) record(sql string) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.at == nil {
		d.at = map[string]time.Time{}
	}
	_, known := d.at[sql]
	d.at[sql] = time.Now()
	return !known
}

// readDeniable reads the single row of a query that the caller can do without. A denial is
// returned as errDenied, and is not logged as a failure.
func readDeniable[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, scan pgx.RowToFunc[T], sql string, args ...any) (T, error) {
	if db.denials.recent(sql) {
		var zero T
		return zero, errDenied
	}
	translate := func(verb string, conn *pgx.Conn, err error) error {
		if !isDenied(err) {
			return db.readError(verb, conn, err)
		}
		first := db.denials.record(sql)
		if first {
			db.cfg.Log.Info("PostgreSQL denies a system function or view; continuing without it", "call", verb, "error", err)
		}
		return errDenied
	}
	rows, _, err := collect(ctx, db, lane, verb, translate, scan, sql, args)
	return only(rows, err)
}

// optionalRow is readDeniable with no row in place of errDenied.
func optionalRow[T any](ctx context.Context, db *DB, lane *connpool.Lane, verb string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	switch row, err := readDeniable(ctx, db, lane, verb, scan, sql, args...); {
	case errors.Is(err, errDenied):
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return []T{row}, nil
	}
}
