package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/bench"
	"queenmq/store"
)

// job is River's form of a message with an id.
type job struct {
	ID      uuid.UUID       `json:"id" river:"unique"`
	Payload json.RawMessage `json:"payload"`
}

func (job) Kind() string { return "job" }

func (job) InsertOpts() river.InsertOpts {
	return river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: true}}
}

// riverQueue is the part that River's sides share. It has as many connections as a broker.
type riverQueue struct {
	url     string
	payload *bench.Payload

	pool *pgxpool.Pool
	next atomic.Uint64
}

func (*riverQueue) Name() string { return "River" }

func (q *riverQueue) Prepare(ctx context.Context) error {
	cfg, err := pgxpool.ParseConfig(q.url)
	if err != nil {
		return err
	}
	cfg.MaxConns = store.DefaultConns
	q.pool, err = pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return err
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(q.pool), nil)
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	return err
}

func (*riverQueue) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

func (q *riverQueue) Close(ctx context.Context) error {
	if q.pool == nil {
		return nil
	}
	defer q.pool.Close()
	_, err := q.pool.Exec(ctx, "TRUNCATE river_job")
	return err
}

// jobs returns n new jobs.
func (q *riverQueue) jobs(n int) []river.InsertManyParams {
	jobs := make([]river.InsertManyParams, n)
	for i := range jobs {
		value := make([]byte, q.payload.Size())
		q.payload.Fill(value, q.next.Add(1))
		jobs[i].Args = job{ID: uuid.New(), Payload: value}
	}
	return jobs
}

// refill adds jobs, and vacuums so that River's fetch has a good plan and no dead rows to skip.
func (q *riverQueue) refill(ctx context.Context, n int) error {
	client, err := river.NewClient(riverpgxv5.New(q.pool), &river.Config{})
	if err == nil && n > 0 {
		_, err = client.InsertManyFast(ctx, q.jobs(n))
	}
	if err == nil {
		_, err = q.pool.Exec(ctx, "VACUUM ANALYZE river_job")
	}
	return err
}

// riverInsert is the side that inserts unique jobs.
type riverInsert struct {
	riverQueue
	clients, batch int
}

func (r *riverInsert) Clients() int { return r.clients }

func (r *riverInsert) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	client, err := river.NewClient(riverpgxv5.New(r.pool), &river.Config{})
	if err != nil {
		return err
	}
	to := m.Begin(time.Now(), t)
	group, ctx := errgroup.WithContext(ctx)
	for i := range r.clients {
		group.Go(func() error {
			for start := time.Now(); start.Before(to); start = time.Now() {
				if _, err := client.InsertMany(ctx, r.jobs(r.batch)); err != nil {
					return err
				}
				m.Shard(i).Answered(start, time.Now(), r.batch, r.batch*r.payload.Size())
			}
			return nil
		})
	}
	return group.Wait()
}

// riverWork is the side that works off a backlog of empty jobs. A job counts once its completion
// is committed.
type riverWork struct {
	riverQueue
	workers int
	backlog int // restored after each round
}

func (*riverWork) Clients() int { return 1 }

func (r *riverWork) Prepare(ctx context.Context) error {
	if err := r.riverQueue.Prepare(ctx); err != nil {
		return err
	}
	return r.refill(ctx, r.backlog)
}

func (r *riverWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[job]) error { return nil }))
	client, err := river.NewClient(riverpgxv5.New(r.pool), &river.Config{
		Workers: workers, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: r.workers}},
		FetchCooldown: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	completed, unsubscribe := client.SubscribeConfig(&river.SubscribeConfig{ChanSize: r.backlog, Kinds: []river.EventKind{river.EventKindJobCompleted}})
	defer unsubscribe()
	if err := client.Start(ctx); err != nil {
		return err
	}
	stop := time.AfterFunc(time.Until(m.Begin(time.Now(), t)), func() { _ = client.Stop(ctx) }) // a canceled ctx stops it too
	defer stop.Stop()
	done := 0
	for range completed { // until the client has stopped
		done++
		m.Shard(0).Answered(time.Time{}, time.Now(), 1, r.payload.Size())
	}
	if done >= r.backlog {
		return fmt.Errorf("the backlog of %d jobs ran out; use a shorter -duration", r.backlog)
	}
	return r.refill(ctx, done)
}
