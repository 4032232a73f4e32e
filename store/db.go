package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/connpool"
	"queenmq/store/internal/lineage"
	"queenmq/store/internal/pgbinary"
	"queenmq/store/pgurl"
)

// DefaultSchema is the default of Config.Schema.
const DefaultSchema = "queen"

// serverVersionMin is the oldest supported PostgreSQL version, as server_version_num.
const serverVersionMin = 140000

// Config says which database to use, and how. The zero value of a field means
// its default.
type Config struct {
	// URL is a PostgreSQL connection string. It may list several hosts.
	URL string
	// Schema holds every table and function; default "queen".
	Schema string

	// MaxConns limits all connections together, and is at least MinConns. Zero stands for
	// the sum of the next three fields.
	MaxConns int
	// The most connections that writes, reads and administration each use at a time.
	// The defaults are 8, 4 and 3, and grow in proportion to a MaxConns above 15.
	WriteConns, ReadConns, AdminConns int

	// ConnectTimeout limits one attempt to reach one host. The default is the URL's
	// connect_timeout, or else 3 s.
	ConnectTimeout time.Duration
	// StatementTimeout limits a statement on the server; default 10 s.
	StatementTimeout time.Duration
	// LockTimeout limits the wait for one lock, and must be below StatementTimeout; default 2 s.
	LockTimeout time.Duration

	// UnsafeDatabase accepts a server that runs with fsync or full_page_writes
	// off, which loses acknowledged messages when the machine stops.
	UnsafeDatabase bool
	// AllowPublications lets Migrate add tables and columns although a publication would cover them and the
	// database has a logical replication slot. A subscriber then stops until it has them too.
	AllowPublications bool
	// DumpsExcludeQueen lets Migrate install Queen although an application's role could then no longer dump the whole database.
	DumpsExcludeQueen bool
	// InitializeEmptySchema lets Migrate make a new installation of tables without rows. Only a user can know
	// that no restore is about to fill them, so a broker's start never sets it.
	InitializeEmptySchema bool

	// Application is "<version>/<broker>". PostgreSQL shows it in application_name, after "queen/".
	Application string
	// Log receives events and the details of failed calls. The default discards them.
	Log *slog.Logger
	// OnIncarnation is called for the first database epoch and whenever a connection finds a new
	// one. It must not block.
	OnIncarnation func(Incarnation)

	extraLevels FeatureLevel // lets tests act as a later release
	noSearch    bool         // lets tests count the connections to each host
}

// withDefaults returns a copy with the defaults filled in.
func (c Config) withDefaults() Config {
	def := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	defTime := func(v *time.Duration, d time.Duration) {
		if *v == 0 {
			*v = d
		}
	}
	if c.Schema == "" {
		c.Schema = DefaultSchema
	}
	total := max(c.MaxConns, DefaultConns)
	read, admin := total*4/DefaultConns, total*3/DefaultConns
	def(&c.WriteConns, total-read-admin)
	def(&c.ReadConns, read)
	def(&c.AdminConns, admin)
	if parsed, err := pgurl.Parse(c.URL); err == nil { // connConfig reports the error
		defTime(&c.ConnectTimeout, parsed.ConnectTimeout)
	}
	defTime(&c.ConnectTimeout, pgurl.HostTimeout)
	defTime(&c.StatementTimeout, 10*time.Second)
	defTime(&c.LockTimeout, 2*time.Second)
	if c.Application == "" {
		c.Application = "dev"
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}

// validate rejects invalid values. The error names the field, its value and the allowed range.
func (c Config) validate() error {
	if c.MaxConns != 0 && (c.MaxConns < MinConns || c.MaxConns > ConnsMax) {
		return fmt.Errorf("MaxConns is %d, must be %d to %d", c.MaxConns, MinConns, ConnsMax)
	}
	for _, f := range []struct {
		name string
		n    int
	}{{"WriteConns", c.WriteConns}, {"ReadConns", c.ReadConns}, {"AdminConns", c.AdminConns}} {
		if f.n < 1 || f.n > 1000 {
			return fmt.Errorf("%s is %d, must be 1 to 1000", f.name, f.n)
		}
	}
	if len(c.Schema) > 63 || strings.ContainsRune(c.Schema, 0) || strings.HasPrefix(c.Schema, "pg_") {
		return fmt.Errorf("Schema is %q, must be at most 63 bytes and not begin with pg_", c.Schema)
	}
	if c.Schema == "$user" {
		return fmt.Errorf("Schema is %q, which search_path reads as the role's schema: give that name instead", c.Schema)
	}
	if c.ConnectTimeout < time.Second {
		return fmt.Errorf("ConnectTimeout is %v, must be at least 1s", c.ConnectTimeout)
	}
	if c.LockTimeout < time.Millisecond || c.LockTimeout >= c.StatementTimeout {
		return fmt.Errorf("LockTimeout is %v, must be at least 1ms and below StatementTimeout (%v)", c.LockTimeout, c.StatementTimeout)
	}
	return nil
}

// DB is a pool of connections to one schema.
type DB struct {
	cfg  Config
	pool *connpool.Pool

	stop       context.CancelFunc // ends the background goroutines
	background sync.WaitGroup

	write, read, admin *connpool.Lane
	appends            *connpool.Lane // part of write, so that claims and acks do not queue behind flushes
	bulkRead           *connpool.Lane // part of read, which leaves a connection for lookups
	longAdmin          *connpool.Lane // part of admin; see long
	rewrites           rewrites
	heartbeat          *connpool.Lane // only for the calls that keep this broker in the cluster
	listeners          *connpool.Lane

	headroomDenied atomic.Bool // the role may not count the server's connections

	failures failures // logs failed calls
	denials  denials
	horizon  horizon // for SafeTime without pg_stat_activity

	objectLoader  atomic.Pointer[ObjectLoader]  // nil without an object store
	servedLineage atomic.Pointer[lineage.State] // after this process last renewed it

	unconfirmedSince atomic.Pointer[time.Time] // the first heartbeat since the last confirmed one, or nil

	lastSweep atomic.Pointer[sweepResult] // nil before the first

	featureLevel atomic.Int32 // of the cluster, as last read

	// resets counts the pool resets after a lost server. Each connection records the count at which
	// it was opened, so that one loss causes only one reset.
	resets atomic.Int64

	mu          sync.Mutex
	incarnation Incarnation  // the newest one seen; guarded by mu
	pulse       *pulse       // the last heartbeat confirmed in that epoch, or nil; guarded by mu
	floor       int32        // the lowest acceptable database epoch; guarded by mu
	epoch       atomic.Int32 // a copy of floor, which usable reads without the lock

	outdated atomic.Bool // the newest connection found the schema too new for this binary
}

// Open connects to a migrated schema. It fails if the server is unreachable (ErrUnavailable), too
// old (ErrUnsupportedServer) or not durable (ErrUnsafeDatabase), or if the schema does not match
// this binary (ErrNotMigrated, ErrNewerSchema).
func Open(ctx context.Context, cfg Config) (*DB, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("open database: %w", err)
	}
	db := &DB{cfg: cfg, failures: failures{log: cfg.Log}}
	if err := db.openPool(ctx); err != nil {
		return nil, fmt.Errorf("open database: %w", err)
	}
	conn, err := db.admin.Acquire(ctx)
	if err != nil {
		db.Close()
		return nil, fmt.Errorf("open database: %w", openError(err))
	}
	if err := checkFunctions(ctx, conn, cfg.Schema); err != nil {
		err = lostError(err, conn.Conn().IsClosed())
		conn.Release()
		db.Close()
		return nil, fmt.Errorf("open database: %w", err)
	}
	conn.Release()
	return db, nil
}

// Config returns the configuration with its defaults filled in.
func (db *DB) Config() Config { return db.cfg }

// Close closes all connections, waiting for those in use.
func (db *DB) Close() {
	db.stop()
	db.background.Wait()
	db.pool.Close()
}

// session is the state of a connection, kept in its CustomData.
type session struct {
	incarnation Incarnation
	resets      int64  // DB.resets when it was opened
	backend     uint32 // the server process it was opened to
	pooled      bool   // it goes through a connection pooler
	// unreplicated is set by the notice that a commit is durable locally, but that its wait for the
	// synchronous standby was canceled. It needs no lock, because notices arrive in the goroutine
	// that holds the connection.
	unreplicated bool
}

const sessionKey = "queen"

// sessionOf returns the state of a connection that Config.connect opened.
func sessionOf(conn *pgx.Conn) *session {
	s, ok := conn.PgConn().CustomData()[sessionKey].(*session)
	if !ok {
		panic("BUG: a connection that was not opened by connect")
	}
	return s
}

// incarnationOf returns the database epoch of a connection from the pool. It never changes, because
// a connection does not outlive its server.
func incarnationOf(conn *pgx.Conn) Incarnation { return sessionOf(conn).incarnation }

// afterConnect checks the server and the schema version, and reads the database epoch.
func (db *DB) afterConnect(ctx context.Context, conn *pgx.Conn) error {
	pgbinary.RegisterArrays(conn.TypeMap())
	if err := checkServer(ctx, conn, db.cfg); err != nil {
		return err
	}
	if err := db.checkVersions(ctx, conn); err != nil {
		if errors.Is(err, ErrNewerSchema) {
			db.outdated.Store(true) // so that open connections are not used either
		}
		return err
	}
	db.outdated.Store(false)
	inc, err := db.observe(ctx, conn)
	if err != nil {
		return err
	}
	sessionOf(conn).incarnation = inc
	return nil
}

// usable rejects a connection from an earlier database epoch: a server that was replaced
// may still respond, but must not be read or written.
func (db *DB) usable(conn *pgx.Conn) bool {
	return incarnationOf(conn).Epoch >= db.epoch.Load() && !db.outdated.Load()
}

// onNotice watches for the one notice that changes the meaning of a success: the commit did not
// wait for the synchronous standby. It matches the routine that raised the notice, because the text
// may be localized.
func onNotice(pc *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine != "SyncRepWaitForLSN" {
		return
	}
	if s, ok := pc.CustomData()[sessionKey].(*session); ok {
		s.unreplicated = true
	}
}

// lost must be called with every error on a connection. If the server is gone or is no longer the
// primary, it resets the pool. A promoted standby is then found at once, instead of after one
// failure per connection.
func (db *DB) lost(conn *pgx.Conn, err error) {
	if err == nil {
		return
	}
	moved := sessionOf(conn).pooled && suggestsOtherBackend(err)
	if !moved && !isLoss(conn.IsClosed(), err) {
		return
	}
	opened := sessionOf(conn).resets
	if !db.resets.CompareAndSwap(opened, opened+1) {
		return // the connection predates the last reset, which handled this loss
	}
	db.reset()
}

// reset closes idle connections now, and the others when they are released.
func (db *DB) reset() { db.pool.Reset() }

// isLoss reports whether err means that the other connections are lost too.
func isLoss(closed bool, err error) bool {
	var pe *pgconn.PgError
	if errors.As(err, &pe) {
		return pe.Code == "25006" || strings.HasPrefix(pe.Code, "57P0") || closed && pe.Code == poolerErrorCode
	}
	// A connection that was closed because its caller's context ended says nothing about the
	// others.
	return closed && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded)
}
