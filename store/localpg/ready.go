package localpg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	connectTimeout = 2 * time.Second
	progressEvery  = time.Second
)

// readiness is the result of one connection attempt.
type readiness int

const (
	silent     readiness = iota // no response, or an unexpected error
	recovering                  // the server responds, but is not ready yet
	ready
)

// waitReady returns once the database accepts connections. It fails if the server does not respond
// for StartTimeout. Recovery has no timeout, and its progress is logged once a second.
func (s *Server) waitReady(ctx context.Context, p *process) error {
	began := time.Now()
	heard := began
	progress := time.NewTicker(progressEvery)
	defer progress.Stop()
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for {
		a, err := s.tryConnect(ctx)
		switch a {
		case ready:
			return nil
		case recovering:
			heard = time.Now()
		case silent:
			if time.Since(heard) > s.cfg.StartTimeout {
				return fmt.Errorf("no response from the server for %s: %w", s.cfg.StartTimeout, err)
			}
		}
		select {
		case <-p.exited:
			if said := s.complaint(); said != "" && !p.adopted {
				return fmt.Errorf("%w: %s", p.exitErr(), said)
			}
			return p.exitErr()
		case <-ctx.Done():
			return ctx.Err()
		case <-progress.C:
			s.logStarting(ctx, time.Since(began), a, err)
		case <-poll.C:
		}
	}
}

// logStarting reports the progress of a start. PostgreSQL refuses connections during recovery
// with a FATAL error, which is expected and therefore not logged.
func (s *Server) logStarting(ctx context.Context, elapsed time.Duration, a readiness, err error) {
	attrs := []any{"elapsed", elapsed.Round(time.Second), "doing", recoveryTitle(s.pgDir)}
	if a != recovering {
		attrs = append(attrs, "answer", err)
	}
	s.cfg.Log.InfoContext(ctx, "database is starting", attrs...)
}

// tryConnect connects to the broker's database, and creates it first if the cluster is new.
func (s *Server) tryConnect(ctx context.Context) (readiness, error) {
	a, err := s.tryDatabase(ctx, databaseName, "SELECT pg_is_in_recovery()")
	if code(err) != "3D000" { // invalid_catalog_name
		return a, err
	}
	a, err = s.tryDatabase(ctx, "postgres", "SELECT pg_is_in_recovery()")
	if a != ready {
		return a, err
	}
	// The server is ready and lacks the database, so this is the first start. An identifier cannot
	// be a parameter, but the name is a constant.
	_, err = s.tryDatabase(ctx, "postgres", "CREATE DATABASE "+databaseName)
	if err != nil && code(err) != "42P04" {
		return silent, err
	}
	return s.tryDatabase(ctx, databaseName, "SELECT pg_is_in_recovery()")
}

func (s *Server) tryDatabase(ctx context.Context, database, sql string) (readiness, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.StartTimeout)
	defer cancel()
	cfg, err := pgx.ParseConfig(s.URL())
	if err != nil {
		return silent, err
	}
	cfg.Database = database
	cfg.ConnectTimeout = connectTimeout
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		if code(err) == "57P03" { // cannot_connect_now
			return recovering, err
		}
		return silent, err
	}
	defer conn.Close(ctx)
	rows, err := conn.Query(ctx, sql)
	if err != nil {
		return silent, err
	}
	defer rows.Close()
	inRecovery := false
	for rows.Next() {
		if err := rows.Scan(&inRecovery); err != nil {
			return silent, err
		}
	}
	if err := rows.Err(); err != nil {
		return silent, err
	}
	if inRecovery {
		return recovering, errors.New("the database is in recovery")
	}
	return ready, nil
}

func code(err error) string {
	var pg *pgconn.PgError
	if errors.As(err, &pg) {
		return pg.Code
	}
	return ""
}
