package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// ownServer is a target on a PostgreSQL server of its own. The databases of one server would share the WAL and the
// background processes, so their costs could not be told apart.
type ownServer struct {
	target
	db         *pgx.Conn // nil for Kafka
	postmaster int       // process id
	pids       []int     // of the brokers
}

// startOwnServer starts PostgreSQL, and on it n brokers of a Queen binary, or at least one. Without a binary it starts none.
func (l *lab) startOwnServer(ctx context.Context, binary string, n int, roundTrip time.Duration, flags ...string) (s ownServer, err error) {
	own, err := startLab(ctx, options{queen: binary}, roundTrip)
	l.onClose(own.close)
	if err != nil {
		return s, err
	}
	start := brokers(n, withFlags(flags...))
	if binary == "" {
		start = emptyDatabase
	}
	s.target, err = start(ctx, own)
	if err != nil {
		return s, err
	}
	for _, p := range s.brokers {
		s.pids = append(s.pids, p.PID())
	}
	db, err := pgx.Connect(ctx, own.pg.URL())
	if err != nil {
		return s, err
	}
	l.onClose(func() error { return db.Close(ctx) })
	s.db = db
	s.postmaster, _ = processStat(fmt.Sprint("/proc/", db.PgConn().PID()))
	return s, nil
}

// serverCost is what a server has used since its start.
type serverCost struct{ databaseSeconds, brokerSeconds, walBytes float64 }

func (s *ownServer) cost(ctx context.Context) (c serverCost, err error) {
	c.brokerSeconds = cpuWithChildren(s.pids...)
	if s.db != nil {
		c.databaseSeconds = cpuWithChildren(s.postmaster)
		err = s.db.QueryRow(ctx, "SELECT (pg_current_wal_insert_lsn() - '0/0')::float8").Scan(&c.walBytes)
	}
	return c, err
}
