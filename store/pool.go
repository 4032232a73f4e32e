package store

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/connpool"
)

const (
	// MinConns is the lowest value of Config.MaxConns.
	MinConns = connpool.Min
	// DefaultConns is the connection limit of a Config that sets none.
	DefaultConns = 15
	// ConnsMax is the highest value of Config.MaxConns.
	ConnsMax = 1000
	// SpareConns is how many of the server's connections a DB tries to leave to other clients.
	SpareConns = connpool.Spare

	// heartbeatConns lets a second call run beside the periodic heartbeat.
	heartbeatConns = 2
)

// connLimit returns the most connections that a DB opens.
func (c Config) connLimit() int {
	if c.MaxConns != 0 {
		return c.MaxConns
	}
	return max(MinConns, c.WriteConns+c.ReadConns+c.AdminConns)
}

// openPool creates the pool and its lanes. Nothing is connected yet.
func (db *DB) openPool(ctx context.Context) error {
	cfg := db.cfg
	cc, err := cfg.connConfig()
	if err != nil {
		return err
	}
	hosts := newHostOrder(cc)
	db.pool = connpool.New(ctx, connpool.Config{
		Max:       cfg.connLimit(),
		Connect:   func(ctx context.Context) (*pgx.Conn, error) { return db.connect(ctx, hosts) },
		Usable:    db.usable,
		IsRefusal: isRefusal,
		OnRefusal: func(err error, held int) {
			cfg.Log.Warn("the database refused another connection, so queries will share the open ones; raise its limit or lower --database-max-connections",
				"open", held, "max", cfg.connLimit(), "error", err)
		},
	})
	db.write, db.read, db.admin = db.pool.Lane(cfg.WriteConns), db.pool.Lane(cfg.ReadConns), db.pool.Lane(cfg.AdminConns)
	db.appends = db.write.Part()
	db.bulkRead = db.read.Slow(max(1, cfg.ReadConns-1))
	db.longAdmin = db.admin.Slow(max(1, cfg.AdminConns-1))
	db.listeners = db.pool.SpareLane(listenersMax)
	db.heartbeat = db.pool.UrgentLane(heartbeatConns)
	ctx, db.stop = context.WithCancel(context.WithoutCancel(ctx))
	if hosts.dialer != nil && !cfg.noSearch {
		db.background.Go(func() { db.followPromotions(ctx, hosts) })
	}
	return nil
}

// connect opens a connection for the pool. A pooler's mode is checked whenever the pool is
// empty, because the pooler may have restarted with other settings.
func (db *DB) connect(ctx context.Context, hosts *hostOrder) (*pgx.Conn, error) {
	resets, open, known := db.resets.Load(), db.pool.Stats().Open, db.Incarnation()
	conn, err := db.cfg.connect(ctx, hosts.config(), open == 0)
	if err != nil {
		if errors.Is(err, errShared) {
			hosts.startAt("")
		}
		return nil, err
	}
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	sessionOf(conn).resets = resets
	err = db.afterConnect(ctx, conn)
	if err == nil && open >= MinConns-1 {
		err = db.measureHeadroom(ctx, conn, 1)
	}
	if err != nil {
		if !conn.IsClosed() { // the host was rejected, but pgx would choose it again
			hosts.startAt("")
		}
		disconnect(ctx, conn)
		return nil, err
	}
	if address := conn.PgConn().Conn().RemoteAddr().String(); known.Epoch > 0 && incarnationOf(conn).Timeline > known.Timeline {
		hosts.moveTo(address)
	} else {
		hosts.startAt(address)
	}
	return conn, nil
}

// isRefusal reports whether the server or a pooler has no connection to give at present.
func isRefusal(err error) bool {
	var pe *pgconn.PgError
	return errors.Is(err, errNoBackend) ||
		errors.As(err, &pe) && (pe.Code == "53300" || isFromPooler(pe) && poolerLoginError(err) == nil)
}

// ConnectionLimit is one of PostgreSQL's limits on connections.
type ConnectionLimit struct {
	Scope     string // server, role or database
	Max, Used int
}

// tightestLimit returns the limit with the fewest connections left.
func tightestLimit(ctx context.Context, conn *pgx.Conn) (l ConnectionLimit, err error) {
	err = conn.QueryRow(ctx, connectionLimitSQL.text).Scan(&l.Scope, &l.Max, &l.Used)
	return l, err
}

// measureHeadroom tells the pool how many connections the server has left. uncounted is 1
// if conn is not in the pool yet. It fails only if conn is lost: when the role may not read
// the statistics, the pool learns from refusals alone.
func (db *DB) measureHeadroom(ctx context.Context, conn *pgx.Conn, uncounted int) error {
	if sessionOf(conn).pooled || db.headroomDenied.Load() { // a pooler keeps the backends that we give up
		return nil
	}
	open := db.pool.Stats().Open
	l, err := tightestLimit(ctx, conn)
	var pe *pgconn.PgError
	switch {
	case err == nil:
		db.pool.SetHeadroom(l.Max-l.Used+uncounted, open)
	case conn.IsClosed():
		return err
	case errors.As(err, &pe) && pe.Code == "42501":
		db.headroomDenied.Store(true)
	}
	return nil
}

// refreshHeadroom measures the headroom if the pool could shrink or is being held back.
func (db *DB) refreshHeadroom(ctx context.Context, conn *pgx.Conn) {
	if s := db.pool.Stats(); s.Open > MinConns || s.Limit < db.cfg.connLimit() {
		ctx, cancel := db.withResponseTimeout(ctx)
		defer cancel()
		db.lost(conn, db.measureHeadroom(ctx, conn, 0))
	}
}

// PoolStats describes the connections of one kind of work.
type PoolStats struct {
	Name             string        // write, read, admin or heartbeat
	InUse, Idle, Max int32         // an idle connection counts where it was last used
	Waits            int64         // acquisitions that had to wait
	WaitTime         time.Duration // their total duration
}

// PoolStats reads the use of connections from memory.
func (db *DB) PoolStats() []PoolStats {
	stats := func(name string, lane *connpool.Lane) PoolStats {
		s := lane.Stats()
		return PoolStats{name, int32(s.InUse), int32(s.Idle), int32(s.Limit), s.Waits, s.WaitTime}
	}
	return []PoolStats{stats("write", db.write), stats("read", db.read), stats("admin", db.admin), stats("heartbeat", db.heartbeat)}
}

// PoolSize describes the limit on all connections of a DB.
type PoolSize struct {
	Max      int   // as configured
	Allowed  int   // less than Max while the server is short of connections
	Refusals int64 // connection attempts that found the server or pooler full
}

// PoolSize reads the limit from memory.
func (db *DB) PoolSize() PoolSize {
	s := db.pool.Stats()
	return PoolSize{Max: db.cfg.connLimit(), Allowed: s.Limit, Refusals: s.Refusals}
}
