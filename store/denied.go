package store

import (
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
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

// ErrDenied means that the server denies a system function or view. Only a statement of kindOptional returns it.
var ErrDenied = errors.New("denied by the server")

// isDenied reports whether the server will keep refusing a query of a system function or
// view. Managed services do not agree on an error code, so every permanent error counts.
func isDenied(err error) bool {
	var pe *pgconn.PgError
	return errors.Is(err, ErrDenied) || errors.As(err, &pe) && !errors.Is(err, ErrUnavailable) && classify(err, false) == refused
}

// denials remembers when the server last denied each query.
type denials struct {
	mu sync.Mutex
	at map[*sqlStatement]time.Time // guarded by mu
}

func (d *denials) recent(s *sqlStatement) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, ok := d.at[s]
	return ok && time.Since(at) < deniedRetry
}

func (d *denials) record(s *sqlStatement) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.at == nil {
		d.at = map[*sqlStatement]time.Time{}
	}
	_, known := d.at[s]
	d.at[s] = time.Now()
	return !known
}
