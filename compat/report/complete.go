package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/cmd/queen/bench"
)

const (
	completeHandlers = 32
	// completeLeadIn precedes each round. The sweep, which runs up to two seconds behind the commits, is then at full load.
	completeLeadIn, completeRound = 2500 * time.Millisecond, 3 * time.Second
	// completeBacklog is more jobs than a round works off.
	completeBacklog = 150_000
	// completeConnections is enough for a broker and the handlers.
	completeConnections = 100
)

// completingInSQL lists the loads whose handlers complete a job in the transaction that has its effect.
func completingInSQL() []comparison {
	one := onOwnServer(withFlags())
	return []comparison{
		{name: "Unordered, one partition", load: queenEffects{}.load, start: one, against: peer{name: "River", start: onOwnServer(emptyDatabase)}, other: riverEffectsLoad},
		{name: "The cost of `Complete`", load: queenEffects{}.load, start: one, against: peer{name: "Only an ack", start: one}, other: queenEffects{ackOnly: true}.load},
	}
}

// onOwnServer gives a target a PostgreSQL server of its own, with connections for the handlers.
func onOwnServer(start starter) starter {
	return func(ctx context.Context, l *lab) (target, error) {
		own, err := startLab(ctx, options{queen: l.queen, settings: map[string]string{"max_connections": fmt.Sprint(completeConnections)}}, 0)
		l.onClose(own.close)
		if err != nil {
			return target{}, err
		}
		return start(ctx, own)
	}
}

// effectHandler runs the job with a number. It calls complete in the job's transaction.
type effectHandler func(ctx context.Context, number int64, complete func(pgx.Tx) error) error

// effectSystem is a job system with a backlog of jobs, which are numbered from 1.
type effectSystem interface {
	Name() string
	// open creates the queue. The system may use pool, except while it works.
	open(ctx context.Context, pool *pgxpool.Pool) error
	add(ctx context.Context, first, last int64) error
	// work runs jobs until ctx ends, and then until it has nothing left to store about them.
	work(ctx context.Context, handle effectHandler) error
	unfinished(ctx context.Context) (int64, error)
	Close(ctx context.Context) error
}

// effects is the side on which each job adds 1 to a row of its own. A job counts when its transaction has committed.
type effects struct {
	effectSystem
	database string

	pool      *pgxpool.Pool // of the handlers
	added     int64
	committed atomic.Int64
}

func (*effects) Clients() int { return 1 }

func (e *effects) Prepare(ctx context.Context) error {
	cfg, err := pgxpool.ParseConfig(e.database)
	if err != nil {
		return err
	}
	cfg.MaxConns = completeHandlers
	e.pool, err = pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return err
	}
	if _, err := e.pool.Exec(ctx, "CREATE TABLE public.effects (job bigint PRIMARY KEY, runs integer NOT NULL DEFAULT 0)"); err != nil {
		return err
	}
	return e.open(ctx, e.pool)
}

// refill restores the backlog, and leaves the server without dead rows or dirty pages.
func (e *effects) refill(ctx context.Context) error {
	first := e.added + 1
	e.added = e.committed.Load() + completeBacklog
	err := e.add(ctx, first, e.added)
	for _, sql := range []string{fmt.Sprintf("INSERT INTO public.effects SELECT generate_series(%d, %d)", first, e.added), "VACUUM ANALYZE", "CHECKPOINT"} {
		if err == nil {
			_, err = e.pool.Exec(ctx, sql)
		}
	}
	return err
}

func (e *effects) Round(ctx context.Context, _ bench.Times, m *bench.Meter) error {
	if err := e.refill(ctx); err != nil {
		return err
	}
	round, cancel := context.WithDeadline(ctx, m.Begin(time.Now(), bench.Times{WarmUp: completeLeadIn, Duration: completeRound}))
	defer cancel()
	var failure atomic.Pointer[error]
	err := e.work(round, func(ctx context.Context, number int64, complete func(pgx.Tx) error) error {
		err := pgx.BeginFunc(ctx, e.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "UPDATE public.effects SET runs = runs + 1 WHERE job = $1", number); err != nil {
				return err
			}
			return complete(tx)
		})
		if err != nil {
			failure.CompareAndSwap(nil, &err)
			return err
		}
		e.committed.Add(1)
		m.Shard(0).Answered(time.Time{}, time.Now(), 1, jobBytes)
		return nil
	})
	if failed := failure.Load(); failed != nil {
		return fmt.Errorf("a job has failed: %w", *failed)
	}
	if err != nil {
		return err
	}
	return e.check(ctx)
}

// check fails unless as many rows have changed once as jobs are finished, and none has changed twice.
func (e *effects) check(ctx context.Context) error {
	left, err := e.unfinished(ctx)
	if err != nil {
		return err
	}
	var once, more int64
	err = e.pool.QueryRow(ctx, "SELECT count(*) FILTER (WHERE runs = 1), count(*) FILTER (WHERE runs > 1) FROM public.effects").Scan(&once, &more)
	switch {
	case err != nil:
		return err
	case once != e.added-left || more > 0:
		return fmt.Errorf("%d jobs are finished, but %d have had their effect once and %d more often", e.added-left, once, more)
	case left == 0:
		return fmt.Errorf("the backlog of %d jobs ran out; raise completeBacklog", completeBacklog)
	}
	return nil
}

func (*effects) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported // each round checks itself
}

func (e *effects) Close(ctx context.Context) error {
	if e.pool != nil {
		e.pool.Close()
	}
	return e.effectSystem.Close(ctx)
}
