package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// BrokerDeadAfter is how long a broker counts as alive after its last
// heartbeat, by the database's clock.
const BrokerDeadAfter = 5 * time.Second

// BrokerRow is a registered broker.
type BrokerRow struct {
	ID          int32
	Instance    uuid.UUID // identifies the process; changes with each start
	Host        string    // the address advertised to clients
	Port        int32
	PeerAddr    string // host:port for other brokers; empty if there is none
	Version     string
	Functions   []string // the SQL functions that it calls, and its capabilities; Register fills them in
	StartedAt   time.Time
	HeartbeatAt time.Time
	Endpoints   *Endpoints // nil if Host and Port are its only listener and it has no key
}

// fields returns the scan targets for a broker's columns.
func (b *BrokerRow) fields() []any {
	return []any{&b.ID, &b.Instance, &b.Host, &b.Port, &b.PeerAddr, &b.Version, &b.Functions, &b.StartedAt, &b.HeartbeatAt}
}

// Register registers a broker under the wanted id, or with -1 under the lowest free id
// from 1. It uses the fields Instance, Host, Port, PeerAddr, Endpoints and Version of b. It returns
// ErrExists if another live broker has the wanted id.
//
// previous is the instance that the data directory recorded before a restart, or zero. Register
// takes over that instance's row even if its heartbeat is recent.
func (db *DB) Register(ctx context.Context, b BrokerRow, wanted int32, previous uuid.UUID) (id int32, err error) {
	type result struct {
		taken bool
		row   BrokerRow
	}
	scan := func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(append([]any{&a.taken}, a.row.fields()...)...)
		return a, err
	}
	e := cmp.Or(b.Endpoints, &Endpoints{})
	a, err := only(queryRows(ctx, db, brokerRegisterSQL, namedArgs{
		{"wanted", wanted},
		{"instance", b.Instance},
		{"previous", previous},
		{"host", b.Host},
		{"port", b.Port},
		{"peer", b.PeerAddr},
		{"version", b.Version},
		{"functions", db.capabilities()},
		{"listeners", e.Listeners},
		{"peer_key", e.PeerKey},
		{"http_needs_login", e.HTTPNeedsLogin},
		{"forwarding", e.Forwarding},
		{"dead_ms", BrokerDeadAfter.Milliseconds()},
	}, scan))
	if err != nil {
		return 0, err
	}
	if a.taken {
		return 0, fmt.Errorf("broker id %d: %w: a broker at %s:%d (version %s, last heartbeat %s) is using it; "+
			"choose another id, or wait %v after that broker stops",
			wanted, ErrExists, a.row.Host, a.row.Port, a.row.Release(), a.row.HeartbeatAt.Format(time.RFC3339), BrokerDeadAfter)
	}
	return a.row.ID, nil
}

// capabilities returns the entries of brokers.functions that SQL reads: the functions that this broker calls,
// its feature level, and whether it can read objects.
func (db *DB) capabilities() []string {
	entries := append(FunctionNames(), levelEntry(db.cfg.supportedLevel()))
	if db.objectLoader.Load() != nil {
		entries = append(entries, "object_store")
	}
	return entries
}

// Heartbeat records that the broker is alive. ok is false if the broker has lost its id, because it
// was silent for too long.
//
// Heartbeat also detects changes under open connections. If the database lacks the previous
// heartbeat or the epoch's marker, a new database epoch begins. If the server is no longer
// durable, or its pooler has left session mode, the database is not used until that is fixed.
func (db *DB) Heartbeat(ctx context.Context, id int32, instance uuid.UUID) (ok bool, err error) {
	before := db.lastPulse() // read before sending, because two heartbeats may be in flight
	db.unconfirmedSince.CompareAndSwap(nil, new(time.Now()))
	rows, safe, marked, epoch, err := db.sendHeartbeat(ctx, id, instance)
	if err != nil {
		return false, err
	}
	db.unconfirmedSince.Store(nil)
	known := before != nil && before.epoch == epoch && before.broker == id && before.instance == instance
	if known && (len(rows) == 0 || rows[0] <= before.beats) {
		db.missed(before)
	} else if len(rows) > 0 {
		db.felt(pulse{epoch, id, instance, rows[0]})
	}
	if !safe && !db.cfg.UnsafeDatabase {
		db.reset() // new connections fail with an error that names the setting
	}
	if !marked {
		db.cfg.Log.Warn("this database receives another server's heartbeats by logical replication; reconnecting; stop the brokers on one of the two, or drop the subscription")
		db.reset()
	}
	return len(rows) == 1, nil
}

// sendHeartbeat runs the statement broker_heartbeat, and checks the connection that it has used.
func (db *DB) sendHeartbeat(ctx context.Context, id int32, instance uuid.UUID) (beats []int64, safe, marked bool, epoch int32, err error) {
	conn, err := db.acquire(ctx, brokerHeartbeatSQL)
	if err != nil {
		return nil, false, false, 0, err
	}
	defer conn.Release()
	call, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	safe, marked = true, true
	var backend uint32
	rows, _ := conn.Query(call, brokerHeartbeatSQL.text, brokerHeartbeatSQL.bind(namedArgs{{"id", id}, {"instance", instance}})...) // CollectRows returns the error
	beats, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (n int64, err error) {
		err = row.Scan(&n, &safe, &backend, &marked)
		return n, err
	})
	if backend != 0 && backend != sessionOf(conn.Conn()).backend {
		db.reset() // the next connection checks the pooler's mode
	}
	err = db.callError(brokerHeartbeatSQL, conn.Conn(), err)
	if err == nil {
		db.refreshHeadroom(ctx, conn.Conn())
	}
	return beats, safe, marked, incarnationOf(conn.Conn()).Epoch, err
}

// LiveBrokers returns the brokers that are alive, ordered by id.
func (db *DB) LiveBrokers(ctx context.Context) ([]BrokerRow, error) {
	return queryRows(ctx, db, brokerListSQL, namedArgs{{"dead_ms", BrokerDeadAfter.Milliseconds()}}, scanBroker)
}

// RegisteredBrokers is LiveBrokers, but includes the brokers that have fallen silent without unregistering.
func (db *DB) RegisteredBrokers(ctx context.Context) ([]BrokerRow, error) {
	return queryRows(ctx, db, brokerListSQL, namedArgs{{"dead_ms", nil}}, scanBroker)
}

func scanBroker(row pgx.CollectableRow) (b BrokerRow, err error) {
	err = row.Scan(append(b.fields(), &b.Endpoints)...)
	if b.Endpoints != nil && b.Endpoints.PeerKey == "" && len(b.Endpoints.Listeners) == 0 {
		b.Endpoints = nil
	}
	return b, err
}

// brokerGoneAfter is how long a silent broker is assumed to be able to write. A paused process can
// resume with a call that was already in flight.
const brokerGoneAfter = time.Hour

// Registrations counts broker registrations. If two values differ, a broker may have registered
// between the two reads.
type Registrations struct {
	Incarnation int32 // the database epoch of the connection that read Count
	Count       int64
}

// Registrations returns the registration count, and whether a process other than instance may
// write. If two calls return the same count and both report no others, no other process could write
// between them.
func (db *DB) Registrations(ctx context.Context, instance uuid.UUID) (r Registrations, others bool, err error) {
	scan := func(row pgx.CollectableRow) (n int64, err error) {
		err = row.Scan(&n, &others)
		return n, err
	}
	rows, epoch, err := queryWithEpoch(ctx, db, brokerOthersSQL, namedArgs{{"instance", instance}, {"gone_ms", brokerGoneAfter.Milliseconds()}}, scan)
	n, err := only(rows, err)
	return Registrations{epoch, n}, others, err
}

// ExpireHeartbeat removes a broker from LiveBrokers. Unlike after Unregister, Registrations
// still reports that it may write.
func (db *DB) ExpireHeartbeat(ctx context.Context, id int32, instance uuid.UUID) error {
	db.mu.Lock()
	db.pulse = nil // another broker may now take the row, which is no sign of lost commits
	db.mu.Unlock()
	_, err := query[int32](ctx, db, brokerExpireSQL, namedArgs{{"id", id}, {"instance", instance}, {"dead_ms", BrokerDeadAfter.Milliseconds()}})
	return err
}

// Unregister frees the broker's id at shutdown.
func (db *DB) Unregister(ctx context.Context, id int32, instance uuid.UUID) error {
	db.mu.Lock()
	db.pulse = nil // the row is deleted on purpose, which is no sign of lost commits
	db.mu.Unlock()
	_, err := query[int32](ctx, db, brokerDeleteSQL, namedArgs{{"id", id}, {"instance", instance}})
	return err
}

// Endpoints describes a broker's Kafka listeners. It must not be modified once in use.
type Endpoints struct {
	// Listeners holds the advertised address of each listener, by listener name.
	Listeners map[string]Address
	// PeerKey is the fingerprint of the key with which the broker authenticates to other brokers.
	PeerKey string
	// HTTPNeedsLogin means that the broker has no HTTP listener without login.
	HTTPNeedsLogin bool
	// Forwarding names the protocol by which the broker serves the HTTP requests of others. It is empty if there is none.
	Forwarding string
	// Unreachable holds the ids of the brokers to which it cannot forward, and Busy means that it is short of CPU.
	// Registering stores neither.
	Unreachable []int32
	Busy        bool
}

// Address is an advertised address.
type Address struct {
	Host string
	Port int32
}

// HasAddress reports whether the row advertises an address to Kafka clients. A program that
// only embeds the engine has none.
func (b BrokerRow) HasAddress() bool {
	return b.Host != "" || b.Port != 0 || b.Endpoints != nil && len(b.Endpoints.Listeners) > 0
}

// ReportFailingTasks replaces the stored list of a broker's failing tasks.
func (db *DB) ReportFailingTasks(ctx context.Context, id int32, instance uuid.UUID, tasks []FailingTask) error {
	_, err := query[struct{}](ctx, db, brokerTasksReportSQL, namedArgs{{"id", id}, {"instance", instance}, {"tasks", tasks}})
	return err
}

// SetForwarding stores a broker's Endpoints.Busy and Endpoints.Unreachable.
func (db *DB) SetForwarding(ctx context.Context, id int32, instance uuid.UUID, busy bool, unreachable []int32) error {
	_, err := query[struct{}](ctx, db, brokerForwardingSQL, namedArgs{{"id", id}, {"instance", instance}, {"busy", busy}, {"unreachable", unreachable}})
	return err
}

// ClockReading is the database's time, with what shows that brokers have joined.
type ClockReading struct {
	Now           time.Time
	Registrations int64
	Joined        bool // an unknown process has a heartbeat; a dropped broker can return without registering again
}

// ReadClock reads the database's clock. known lists the processes that do not count as joined.
func (db *DB) ReadClock(ctx context.Context, known []uuid.UUID) (ClockReading, error) {
	reading, err := only(query[ClockReading](ctx, db, databaseClockSQL, namedArgs{{"known", known}, {"dead_ms", BrokerDeadAfter.Milliseconds()}}))
	if errors.Is(err, ErrNotFound) {
		err = fmt.Errorf("%w: the table cluster is empty", ErrSchemaDamaged)
	}
	return reading, err
}

// ExtendHeartbeat moves a broker's heartbeat to the present, without waiting for the disk or the standby. It reports whether the
// process still has that id.
func (db *DB) ExtendHeartbeat(ctx context.Context, id int32, instance uuid.UUID) (bool, error) {
	rows, err := query[int32](ctx, db, brokerExtendSQL, namedArgs{{"id", id}, {"instance", instance}})
	return len(rows) > 0, err
}

// EndStuckSessions ends the sessions that have held locks for at least age while they wait for a frozen or unreachable broker.
// It returns their process ids, or ErrDenied.
func (db *DB) EndStuckSessions(ctx context.Context, age time.Duration) ([]int32, error) {
	rows, err := query[[]int32](ctx, db, stuckSessionsEndSQL, namedArgs{{"age_ms", age.Milliseconds()}, {"dead_ms", BrokerDeadAfter.Milliseconds()}})
	return slices.Concat(rows...), err
}
