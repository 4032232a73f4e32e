package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"

	"queenmq/store/delay"
)

const (
	// migrationLockPoll is the pause between attempts to take the migration lock.
	migrationLockPoll = 50 * time.Millisecond
	// tableLockTimeout limits a migration's wait for a table. Live traffic queues
	// behind the waiting migration, so this is also how long a request can stall.
	tableLockTimeout = 100 * time.Millisecond
	// migrationWaitNotice is how long a wait without a timeout lasts before it is logged.
	migrationWaitNotice = 3 * time.Second
	// The pause after a lock timeout doubles from the first value to the second.
	migrationBackoffMin = 200 * time.Millisecond
	migrationBackoffMax = 5 * time.Second
)

// noTransactionMarker makes tern run a migration outside a transaction, as CREATE INDEX
// CONCURRENTLY requires. Such a migration must be safe to run again from its start, and
// must take no lock that blocks reads or writes.
const noTransactionMarker = "---- tern: disable-tx ----"

// withMigrationLock runs attempt under the migration lock, and again after each lock
// conflict until ctx ends. The lock is free between attempts, so that brokers which
// need no migration can start meanwhile.
func withMigrationLock(ctx context.Context, conn *pgx.Conn, cfg Config, attempt func() error) error {
	for backoff := migrationBackoffMin; ; backoff = (delay.Backoff{Min: migrationBackoffMin, Max: migrationBackoffMax}).After(backoff) {
		if err := takeMigrationLock(ctx, conn, cfg); err != nil {
			return fmt.Errorf("wait for the migration lock: %w", err)
		}
		err := attempt()
		if !isLockConflict(err) {
			return err // endMigrationSession releases the lock
		}
		if _, err := conn.Exec(ctx, migrationUnlockSQL.text); err != nil {
			return fmt.Errorf("release the migration lock: %w", err)
		}
		cfg.Log.Warn("migration is blocked by another session, such as pg_dump or an open transaction; see pg_stat_activity",
			"schema", cfg.Schema, "retry_in", backoff, "error", err)
		if stopped := delay.Sleep(ctx, backoff); stopped != nil {
			return fmt.Errorf("another session holds a lock on a table of schema %q: %w: %w", cfg.Schema, err, stopped)
		}
	}
}

// takeMigrationLock polls for the lock. A session that waits in pg_advisory_lock holds a
// snapshot, and would deadlock with the lock holder's CREATE INDEX CONCURRENTLY.
func takeMigrationLock(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	defer warnOfLongWait(cfg, "waiting for another migration to finish").Stop()
	for {
		var locked bool
		if err := conn.QueryRow(ctx, migrationLockSQL.text).Scan(&locked); err != nil || locked {
			return err
		}
		if err := delay.Sleep(ctx, migrationLockPoll); err != nil {
			return err
		}
	}
}

// applyMigration applies the next migration with the lock timeout that suits it.
func applyMigration(ctx context.Context, conn *pgx.Conn, cfg Config, m *migrate.Migrator, next *migrate.Migration) error {
	timeout := tableLockTimeout
	if strings.Contains(next.UpSQL, noTransactionMarker) {
		timeout = 0 // a concurrent index build waits for older transactions and blocks no other session
		defer warnOfLongWait(cfg, "migration is building an index, or waiting for older transactions such as pg_dump; no broker can start until it ends").Stop()
	}
	if err := setLockTimeout(ctx, conn, timeout); err != nil {
		return err
	}
	if err := excludeOlderReleases(ctx, conn, int(next.Sequence)-1, len(m.Migrations)); err != nil {
		return err
	}
	err := m.MigrateTo(ctx, next.Sequence)
	return cmp.Or(err, applyMigrationSettings(ctx, conn, cfg)) // tern has run RESET ALL
}

// warnOfLongWait logs a message unless the timer is stopped soon.
func warnOfLongWait(cfg Config, message string) *time.Timer {
	return time.AfterFunc(migrationWaitNotice, func() { cfg.Log.Warn(message, "schema", cfg.Schema) })
}

func applyMigrationSettings(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	settings := cfg.settings()
	settings["statement_timeout"] = "0" // building an index on a large table is slow
	return applySettings(ctx, conn, settings)
}

// endMigrationSession releases the migration lock and disconnects. Behind a pooler, the
// backend that holds the lock outlives the connection.
func endMigrationSession(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resetTimeout)
	defer cancel()
	if sessionOf(conn).pooled {
		_, _ = conn.Exec(ctx, "DISCARD ALL") // a pooler closes the backend of a broken connection
	}
	disconnect(ctx, conn)
}

func setLockTimeout(ctx context.Context, conn *pgx.Conn, timeout time.Duration) error {
	if _, err := conn.Exec(ctx, lockTimeoutSetSQL.text, lockTimeoutSetSQL.bind(namedArgs{{"ms", timeout.Milliseconds()}})...); err != nil {
		return fmt.Errorf("set lock timeout: %w", err)
	}
	return nil
}

// isLockConflict reports a lock timeout or a deadlock.
func isLockConflict(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && (pe.Code == "55P03" || pe.Code == "40P01")
}
