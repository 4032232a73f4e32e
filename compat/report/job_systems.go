package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os/exec"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"golang.org/x/sync/errgroup"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

const (
	waitingWorkers = 8
	// riverWorkers is for the default cooldown, with which each worker gets at most ten jobs a second.
	riverWorkers = 100
	// retryWait is longer than any run.
	retryWait = time.Hour
)

var errJobFailed = errors.New("the job has failed")

type (
	// jobSystem creates a queue and starts its workers, which run until the lab's scope ends.
	jobSystem func(context.Context, *lab, target, jobHandler) (pushJob, error)
	// jobHandler runs a job. If it fails, the job waits for retryWait.
	jobHandler func(payload []byte) error
	// pushJob stores a job with a new id. The payload is JSON.
	pushJob func(ctx context.Context, payload []byte) error
)

type jobQueue struct{ url, name string }

func (l *lab) createJobQueue(ctx context.Context, t target, order string, options ...string) (jobQueue, error) {
	q := jobQueue{url: "http://" + t.http, name: l.name()}
	args := append([]string{"queue", "create", "--preset=jobs", "--url=" + q.url, q.name, "order=" + order}, options...)
	out, err := exec.CommandContext(ctx, l.queen, args...).CombinedOutput()
	if err != nil {
		return q, fmt.Errorf("create the job queue: %w\n%s", err, out)
	}
	return q, nil
}

// queenJobs is a job queue of one partition. By default, HTTP workers take one job per pop, which carries the previous ack.
type queenJobs struct {
	order    string // of the group; "none" by default
	goWorker bool
	fromSQL  bool // push with queen.push, between the application's BEGIN and COMMIT
}

func (o queenJobs) start(ctx context.Context, l *lab, t target, handle jobHandler) (pushJob, error) {
	q, err := l.createJobQueue(ctx, t, cmp.Or(o.order, "none"))
	if err != nil {
		return nil, err
	}
	queue, cfg := q.name, client.Config{URL: q.url, Transport: &http.Transport{MaxIdleConnsPerHost: jobPushesMax}}
	broker, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	if o.goWorker {
		worker, err := client.NewWorker(client.WorkerConfig{Client: cfg, Queue: queue, Concurrency: waitingWorkers},
			func(_ context.Context, job *client.Job) error { return handle(job.Payload) })
		if err != nil {
			return nil, err
		}
		l.keepRunning(ctx, 1, worker.Run)
	} else {
		l.keepRunning(ctx, waitingWorkers, func(ctx context.Context) error { return o.work(ctx, broker, queue, handle) })
	}
	if o.fromSQL {
		return o.sqlPush(ctx, l, t, queue)
	}
	return func(ctx context.Context, payload []byte) error {
		_, err := broker.Push(ctx, fmt.Appendf(nil, `{"queue":"%s","transactionId":"%s","payload":%s}`, queue, uuid.New(), payload))
		return err
	}, nil
}

func (queenJobs) work(ctx context.Context, broker *client.Client, queue string, handle jobHandler) error {
	var acks []api.Ack
	for {
		batch, err := broker.AckAndPop(ctx, queue, "", url.Values{"batch": {"1"}, "wait": {"true"}}, acks...)
		if err := cmp.Or(err, refusedAck(batch.Acknowledgments)); err != nil {
			return err
		}
		acks = acks[:0]
		for i := range batch.Messages {
			ack := batch.Messages[i].Ack("completed")
			if err := handle(batch.Messages[i].Data); err != nil {
				ack.Status, ack.DelayMs = "failed", new(retryWait.Milliseconds())
			}
			acks = append(acks, ack)
		}
	}
}

func (queenJobs) sqlPush(ctx context.Context, l *lab, t target, queue string) (pushJob, error) {
	pool, err := pgxpool.New(ctx, t.database)
	if err != nil {
		return nil, err
	}
	l.onClose(func() error {
		pool.Close()
		return nil
	})
	const push = "SELECT queen.push($1, $2::jsonb, transaction_id => $3)"
	return func(ctx context.Context, payload []byte) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, push, queue, string(payload), uuid.NewString())
			return err
		})
	}, nil
}

// riverJobs is a River client that inserts jobs and works them.
type riverJobs struct {
	cooldown      time.Duration // between fetches; 0 for River's default
	workers       int
	inTransaction bool // insert between the application's BEGIN and COMMIT
}

func (o riverJobs) start(ctx context.Context, l *lab, t target, handle jobHandler) (pushJob, error) {
	q := &riverQueue{url: t.database}
	l.onClose(func() error { return q.Close(context.WithoutCancel(ctx)) })
	if err := q.Prepare(ctx); err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, j *river.Job[job]) error {
		if err := handle(j.Args.Payload); err != nil {
			return river.JobSnooze(retryWait)
		}
		return nil
	}))
	c, err := river.NewClient(riverpgxv5.New(q.pool), &river.Config{
		Workers: workers, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: o.workers}},
		FetchCooldown: o.cooldown, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	l.onClose(func() error { return c.Stop(context.WithoutCancel(ctx)) })
	return func(ctx context.Context, payload []byte) error {
		args := job{ID: uuid.New(), Payload: payload}
		if !o.inTransaction {
			_, err := c.Insert(ctx, args, nil)
			return err
		}
		return pgx.BeginFunc(ctx, q.pool, func(tx pgx.Tx) error {
			_, err := c.InsertTx(ctx, tx, args, nil)
			return err
		})
	}, c.Start(ctx)
}

// keepRunning starts n copies of work, and cancels them when the lab's scope ends.
func (l *lab) keepRunning(ctx context.Context, n int, work func(context.Context) error) {
	ctx, stop := context.WithCancel(ctx)
	var running errgroup.Group
	for range n {
		running.Go(func() error {
			if err := work(ctx); ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	l.onClose(func() error {
		stop()
		return running.Wait()
	})
}
