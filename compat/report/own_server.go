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

// startOwnServer starts PostgreSQL, and on it the brokers of a Queen binary unless that is empty.
func (l *lab) startOwnServer(ctx context.Context, binary string, threeBrokers bool, roundTrip time.Duration) (s ownServer, err error) {
	own, err := startLab(ctx, options{}, roundTrip)
	l.onClose(own.close)
	if err != nil {
		return s, err
	}
	start := func(ctx context.Context, l *lab) (target, error) { return l.startBroker(ctx, binary, roundTrip > 0) }
	switch {
	case binary == "":
		s.database, err = own.newDatabase(ctx, roundTrip > 0)
	case threeBrokers:
		s.target, err = threeOf(start)(ctx, own)
	default:
		s.target, err = start(ctx, own)
	}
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
