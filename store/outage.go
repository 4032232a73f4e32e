package store

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// failureLineEvery is the minimum interval between log lines about failed calls.
	failureLineEvery = time.Second
	// backAfter is how long calls must go without an outage error before recovery is logged.
	// Connections from before an outage keep failing for a while after it.
	backAfter = 3 * time.Second
)

// failures logs failed calls for the whole DB, because an outage fails every call of every task. It
// writes at most one line a second, and one when the outage ends. The lines hold details that
// clients need not see, such as the user, the host and PostgreSQL's message.
type failures struct {
	log  *slog.Logger
	down atomic.Bool // an outage has begun, and its end is not logged yet

	mu     sync.Mutex // guards the fields below
	since  time.Time  // the first failure of the outage
	last   time.Time  // the latest failure of the outage
	logged time.Time  // the last line in the log
	more   int        // failures suppressed since that line
}

// failed records the error of the call named verb. It ignores cancellations and ErrGroupType
// conflicts, which clients cause.
func (f *failures) failed(verb string, err error) {
	if errors.Is(err, context.Canceled) || isGroupTypeError(err) || isOlderBrokerError(err) || isLostDeadlockError(err) {
		return
	}
	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if isOutage(err) {
		f.last = now
		if f.down.CompareAndSwap(false, true) {
			f.since = now
		}
	}
	if !f.logged.IsZero() && now.Sub(f.logged) < failureLineEvery {
		f.more++
		return
	}
	args := []any{"call", verb, "error", err, "more", f.more}
	if w := where(err); w != "" {
		args = append(args, "where", w)
	}
	f.log.Warn("database call failed", args...)
	f.logged, f.more = now, 0
}

// where returns the PL/pgSQL stack of an error, innermost first, as function names and line
// numbers. It omits the statement texts that PostgreSQL adds.
func where(err error) string {
	var pe *pgconn.PgError
	if !errors.As(err, &pe) {
		return ""
	}
	var at []string
	for line := range strings.Lines(pe.Where) {
		if strings.Contains(line, "PL/pgSQL") { // this word survives localization
			at = append(at, strings.TrimSpace(line))
		}
	}
	return strings.Join(at, "; ")
}

// succeeded records a successful call, and logs the end of an outage.
func (f *failures) succeeded() {
	if !f.down.Load() {
		return
	}
	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.last) >= backAfter && f.down.CompareAndSwap(true, false) {
		f.log.Info("database is available again", "after", f.last.Sub(f.since).Round(time.Millisecond))
	}
}

// isOutage reports whether an error affects the whole database, rather than one statement in a
// healthy session.
func isOutage(err error) bool {
	var pe *pgconn.PgError
	if !errors.As(err, &pe) || pe.SeverityUnlocalized != "ERROR" {
		return classify(err, true) != refused
	}
	if pe.Code == "25006" {
		return true
	}
	switch pe.Code[:min(2, len(pe.Code))] {
	case "53", "58", "08":
		return true
	case "57":
		return pe.Code != "57014"
	}
	return false
}

// isLostDeadlockError reports a commit that the trigger delete_transaction_waits has refused.
func isLostDeadlockError(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && pe.ConstraintName == "no_dropped_ids"
}
