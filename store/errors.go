package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/pgurl"
)

// The errors of this package. Test for them with errors.Is. The wrapping error names the call and
// includes PostgreSQL's message.
var (
	// ErrOutcomeUnknown means that the call may or may not have taken effect. Its response was
	// lost, or its commit may not have reached the synchronous standby. Retry the same call to find
	// out.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrUnavailable means that PostgreSQL is unreachable or temporarily refuses the call. Nothing
	// was written, and a retry is safe.
	ErrUnavailable = errors.New("database unavailable")
	// ErrStorageFull means that PostgreSQL has no space left. Nothing was written.
	ErrStorageFull = errors.New("database storage full")

	// ErrCorrupted means that PostgreSQL found damaged data. Nothing was written.
	ErrCorrupted = errors.New("data corrupted")

	// ErrNotMigrated means that the schema lacks a migration or function that this binary needs.
	ErrNotMigrated = errors.New("database schema not migrated")
	// ErrSchemaDamaged means that a table or another object of the schema was dropped or replaced.
	// Nothing was written, and a retry fails until the object is restored.
	ErrSchemaDamaged = errors.New("database schema damaged")
	// ErrNewerSchema means that the schema or its feature level needs a newer binary.
	ErrNewerSchema = errors.New("database schema is newer than this version")
	// errChangedText means that an applied migration or function differs from this binary's copy.
	errChangedText = errors.New("released SQL was changed")
	// ErrForbidden means that the role lacks a privilege that this binary needs.
	ErrForbidden = errors.New("insufficient database privileges")
	// ErrUnsafeDatabase means that the server's settings can lose commits when its machine crashes.
	ErrUnsafeDatabase = errors.New("unsafe database")
	// ErrUnsupportedServer means that the server is too old, the database's encoding is not UTF8,
	// or a connection pooler is not in session mode.
	ErrUnsupportedServer = errors.New("unsupported database server")

	// ErrNotFound means that the row does not exist.
	ErrNotFound = errors.New("not found")
	// ErrExists means that the name or id is taken.
	ErrExists = errors.New("already exists")
)

// outcome classifies a failed statement.
type outcome int

const (
	refused     outcome = iota // rolled back, and a retry would fail too: a bug or bad input
	unavailable                // rolled back or never sent; the same call may work later
	full                       // rolled back because the disk is full
	unknown                    // sent, and may have committed
)

// classify returns the outcome of a failed autocommit statement. closed reports whether the connection
// is closed.
//
// An ERROR is definite, because the server rolls back before it responds. FATAL and PANIC are not:
// the session may have been terminated after the commit, but before its acknowledgment.
func classify(err error, closed bool) outcome {
	var ce *pgconn.ConnectError
	if errors.As(err, &ce) || pgconn.SafeToRetry(err) {
		return unavailable // nothing was sent
	}
	var pe *pgconn.PgError
	if !errors.As(err, &pe) {
		if closed || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
			return unknown
		}
		return refused // the connection is open, so an argument or result did not fit its type
	}
	if pe.SeverityUnlocalized != "ERROR" {
		return classifyFatal(pe.Code)
	}
	switch pe.Code {
	case "53100": // disk_full
		return full
	case "40001", // serialization_failure
		"40P01", // deadlock_detected
		"55P03", // lock_not_available: lock_timeout
		"55006", // object_in_use
		"57014", // query_canceled: statement_timeout
		"25006", // read_only_sql_transaction: a standby, or maintenance
		"26000", // invalid_sql_statement_name: the pooler gave us another server connection
		"72000": // snapshot_too_old
		return unavailable
	}
	if pe.Code == "0A000" && pe.Routine == "RevalidateCachedQuery" {
		return unavailable // cached plan must not change result type: prepared again next time
	}
	switch pe.Code[:min(2, len(pe.Code))] {
	case "53", // insufficient resources: memory, connections
		"58", // system errors: I/O
		"57", // operator intervention
		"08": // connection exceptions reported by a pooler
		return unavailable
	}
	return refused
}

// classifyFatal returns the outcome for the SQLSTATE of an error that ended the session.
func classifyFatal(code string) outcome {
	switch code {
	case "57P03", // cannot_connect_now
		"57P05", // idle_session_timeout: it was idle, so it had not read the call
		"25P03", // idle_in_transaction_session_timeout: before the commit was sent
		"53300": // too_many_connections: the session never started
		return unavailable
	}
	return unknown // 57P01 admin_shutdown, 57P02 crash_shutdown, and all others
}

// writeError translates the error of an autocommit write on conn. verb names the call. It must also
// be called on success, because PostgreSQL reports a commit that skipped its synchronous standby as
// a success with a warning.
func (db *DB) writeError(verb string, conn *pgx.Conn, err error) error {
	s := sessionOf(conn)
	unreplicated := s.unreplicated
	s.unreplicated = false
	if err == nil {
		if unreplicated {
			return fmt.Errorf("%s: %w: committed, but canceled while waiting for the synchronous standby", verb, ErrOutcomeUnknown)
		}
		db.failures.succeeded()
		return nil
	}
	db.failures.failed(verb, err)
	db.lost(conn, err)
	switch classify(err, conn.IsClosed()) {
	case unknown:
		return fmt.Errorf("%s: %w: %w", verb, ErrOutcomeUnknown, err)
	case unavailable:
		return fmt.Errorf("%s: %w: %w", verb, ErrUnavailable, err)
	case full:
		return fmt.Errorf("%s: %w: %w", verb, ErrStorageFull, err)
	default:
		return refusedError(verb, err)
	}
}

// readError translates the error of a read on conn. verb names the read. A lost response becomes
// ErrUnavailable, because a read has no outcome to be unsure of.
func (db *DB) readError(verb string, conn *pgx.Conn, err error) error {
	if err == nil {
		db.failures.succeeded()
		return nil
	}
	db.failures.failed(verb, err)
	db.lost(conn, err)
	switch classify(err, conn.IsClosed()) {
	case unknown, unavailable:
		return fmt.Errorf("%s: %w: %w", verb, ErrUnavailable, err)
	case full:
		return fmt.Errorf("%s: %w: %w", verb, ErrStorageFull, err)
	default:
		return refusedError(verb, err)
	}
}

// refusedError wraps a permanent error. It recognizes a group kind conflict (ErrGroupType), a
// feature level that cannot rise (ErrOlderBroker), a damaged page, row or index (ErrCorrupted), and
// a missing object (ErrSchemaDamaged).
func refusedError(verb string, err error) error {
	var pe *pgconn.PgError
	if isGroupTypeError(err) {
		return fmt.Errorf("%s: %w", verb, ErrGroupType)
	}
	if isOlderBrokerError(err) {
		return fmt.Errorf("%s: %w", verb, ErrOlderBroker)
	}
	if errors.As(err, &pe) && (pe.Code == "XX001" || pe.Code == "XX002") {
		return fmt.Errorf("%s: %w: %w", verb, ErrCorrupted, err)
	}
	if MissingObject(err) != "" {
		return fmt.Errorf("%s: %w: %w", verb, ErrSchemaDamaged, err)
	}
	return fmt.Errorf("%s: %w", verb, err)
}

// MissingObject returns PostgreSQL's message if a call failed for lack of a table, column or
// function, and otherwise "". The message holds only names from Queen's SQL, so clients may see it.
func MissingObject(err error) string {
	if pe, ok := errors.AsType[*pgconn.PgError](err); ok && (pe.Code == "42P01" || pe.Code == "42703" || pe.Code == "42883") {
		return pe.Message
	}
	return ""
}

// acquireError translates a failure to get a connection from the pool. Nothing was sent, so the
// result is always ErrUnavailable.
func (db *DB) acquireError(verb string, err error) error {
	db.failures.failed(verb, err)
	return fmt.Errorf("%s: %w: %w", verb, ErrUnavailable, err)
}

// lostError wraps err in ErrUnavailable if the connection broke or the server was not ready. Use it
// only for operations that are safe to run again from the start.
func lostError(err error, closed bool) error {
	if errors.Is(err, ErrUnsupportedServer) {
		return err // a pooler closes the connection with this error, but a retry would not help
	}
	switch classify(err, closed) {
	case unknown, unavailable:
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return err
}

// openError translates the error of the first connection. Permanent errors are returned without
// ErrUnavailable, so that the caller does not retry.
func openError(err error) error {
	err = pgurl.Explain(err)
	for _, final := range []error{ErrNotMigrated, ErrNewerSchema, ErrUnsafeDatabase, ErrUnsupportedServer} {
		if errors.Is(err, final) {
			return err
		}
	}
	var pe *pgconn.PgError
	if errors.As(err, &pe) {
		switch {
		case strings.HasPrefix(pe.Code, "28"), pe.Code == "3D000", pe.Code == "42501":
			return err // authentication failed, or the database is missing or forbidden
		case pe.Code == "42704", pe.Code == "22023", pe.Code == "55P02", pe.Code == "42601", pe.Code == "42602":
			return err // the URL sets an unknown parameter or an invalid value
		}
	}
	if final := poolerLoginError(err); final != nil {
		return final
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// IsDiskReserve reports whether embedded PostgreSQL refused a write to protect its reserve of
// disk space. Such an error is also ErrStorageFull. An immediate retry would fail too.
func IsDiskReserve(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && pe.ConstraintName == "disk_reserve"
}

// adviceError is an error with a fix. queen doctor prints the two apart.
type adviceError struct {
	kind         error // one of the errors of this package
	problem, fix string
}

func (e *adviceError) Error() string { return fmt.Sprintf("%v: %s; %s", e.kind, e.problem, e.fix) }
func (e *adviceError) Unwrap() error { return e.kind }

// Advice returns the problem and the fix.
func (e *adviceError) Advice() (problem, fix string) { return e.problem, e.fix }
