package store

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Incarnation identifies a database epoch: a period without a restart, crash, failover or restore. Such an
// event can lose commits, so state that a broker cached in one epoch is invalid in another.
//
// Only Epoch tells two periods apart. SystemID and Timeline are informational, because they stay
// the same when a dump or a copy of the files is restored in place.
type Incarnation struct {
	ClusterID uuid.UUID // identifies the schema; the same in all epochs
	SystemID  int64     // of the server's data directory
	Timeline  int64
	Epoch     int32 // starts at 1 and only rises; Kafka clients see it as the leader epoch
}

// Incarnation returns the newest database epoch that a connection has seen.
func (db *DB) Incarnation() Incarnation {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.incarnation
}

// pulse is a committed heartbeat of this process. A database that lacks it has lost commits. See
// "Database epochs" in docs/architecture.md.
type pulse struct {
	epoch    int32 // of the connection that confirmed it
	broker   int32
	instance uuid.UUID
	beats    int64
}

// lastPulse returns the last heartbeat confirmed in the newest database epoch, or nil.
func (db *DB) lastPulse() *pulse {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.pulse
}

// felt records a confirmed heartbeat, unless it belongs to an earlier database epoch.
func (db *DB) felt(p pulse) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if p.epoch == db.incarnation.Epoch {
		db.pulse = &p
	}
}

// missed handles a confirmed heartbeat that the database no longer has. It ends that heartbeat's
// database epoch and resets the pool.
func (db *DB) missed(p *pulse) {
	ended := db.endEpoch(p.epoch)
	if ended {
		db.cfg.Log.Warn("this broker's last heartbeat is missing: the database was restored, or another broker took its ID; reconnecting",
			"broker", p.broker, "heartbeats", p.beats)
	}
}

// endEpoch resets the pool, and makes the next connection begin a later database epoch. It returns false if that has happened already.
func (db *DB) endEpoch(epoch int32) bool {
	db.mu.Lock()
	if epoch < db.floor {
		db.mu.Unlock()
		return false
	}
	db.floor = epoch + 1
	db.epoch.Store(db.floor)
	db.mu.Unlock()
	db.reset()
	return true
}

// observe returns the database epoch of a new connection. SQL begins a new epoch if the server's
// identity has changed. The call passes db.floor, because a restored database stores a lower epoch
// than this broker has seen.
func (db *DB) observe(ctx context.Context, conn *pgx.Conn) (Incarnation, error) {
	var inc Incarnation
	db.mu.Lock()
	floor := db.floor
	db.mu.Unlock()
	err := conn.QueryRow(ctx, epochObserveSQL.text, epochObserveSQL.bind(namedArgs{{"floor", floor}})...).
		Scan(&inc.ClusterID, &inc.SystemID, &inc.Timeline, &inc.Epoch)
	if err != nil {
		var pe *pgconn.PgError
		if errors.As(err, &pe) && (pe.Code == "42883" || pe.Code == "42P01" || pe.Code == "3F000") {
			return inc, fmt.Errorf("%w: schema %q has no such function (%s); run queen migrate", ErrNotMigrated, db.cfg.Schema, pe.Message)
		}
		return inc, fmt.Errorf("read database epoch: %w", err)
	}
	db.mu.Lock()
	// A connection to a server that has since been replaced may finish opening late.
	changed := inc != db.incarnation && inc.Epoch >= db.incarnation.Epoch
	if changed {
		db.incarnation, db.pulse = inc, nil
		db.floor = max(db.floor, inc.Epoch)
		db.epoch.Store(db.floor)
	}
	db.mu.Unlock()
	if changed {
		db.cfg.Log.Info("database epoch", "cluster", inc.ClusterID, "system", inc.SystemID, "timeline", inc.Timeline, "epoch", inc.Epoch)
		if db.cfg.OnIncarnation != nil {
			db.cfg.OnIncarnation(inc)
		}
	}
	return inc, nil
}

// verifiedSettings names the settings on which correctness depends. They are read back in a
// statement of their own, in case a proxy resets the session.
var verifiedSettings = []string{"search_path", "default_transaction_isolation", "synchronous_commit", "client_min_messages", "client_encoding"}

// checkServer rejects a server on which the guarantees of this package do not hold.
func checkServer(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	var version int
	var fsync, fullPageWrites, encoding string
	var words []string
	if err := conn.QueryRow(ctx, serverCheckSQL.text, serverCheckSQL.bind(namedArgs{{"settings", verifiedSettings}})...).Scan(&version, &fsync, &fullPageWrites, &encoding, &words, nil, nil); err != nil {
		return fmt.Errorf("check server: %w", err)
	}
	if version < serverVersionMin {
		return fmt.Errorf("%w: the server is PostgreSQL %s, %s or newer is needed",
			ErrUnsupportedServer, formatVersion(version), formatVersion(serverVersionMin))
	}
	if encoding != "UTF8" {
		return fmt.Errorf("%w: the database's encoding is %s; create one with ENCODING 'UTF8' TEMPLATE template0", ErrUnsupportedServer, encoding)
	}
	for _, s := range []struct{ name, value string }{{"fsync", fsync}, {"full_page_writes", fullPageWrites}} {
		if s.value != "on" && !cfg.UnsafeDatabase {
			return fmt.Errorf("%w: the server runs with %s=%s, so acknowledged messages can be lost; "+
				"run ALTER SYSTEM SET %s = on and SELECT pg_reload_conf(), or allow it with --unsafe-database",
				ErrUnsafeDatabase, s.name, s.value, s.name)
		}
	}
	for i, name := range verifiedSettings {
		if want := cfg.settings()[name]; words[i] != want {
			return fmt.Errorf("%w: the session was given %s=%s but has %s: a connection pooler or proxy does not keep session settings; "+
				"use session pooling, or connect directly to PostgreSQL", ErrUnsupportedServer, name, want, words[i])
		}
	}
	return nil
}

// formatVersion prints a server_version_num of PostgreSQL 10 or newer.
func formatVersion(num int) string {
	if num%10000 == 0 {
		return strconv.Itoa(num / 10000)
	}
	return strconv.Itoa(num/10000) + "." + strconv.Itoa(num%10000)
}
