package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

const (
	effectGroup = "workers"
	// effectPush is the number of jobs in one push.
	effectPush = 500
)

// queenEffects is the Go worker on a job queue. The group is unordered and has one partition.
type queenEffects struct {
	ackOnly bool // the handlers do not call Complete

	lab    *lab
	target target
	queue  jobQueue
	broker *client.Client
	pool   *pgxpool.Pool
}

func (q queenEffects) load(l *lab, t target) bench.Side {
	q.lab, q.target = l, t
	return &effects{effectSystem: &q, database: t.database}
}

func (*queenEffects) Name() string { return "Go worker" }

func (*queenEffects) Close(context.Context) error { return nil }

func (q *queenEffects) open(ctx context.Context, pool *pgxpool.Pool) (err error) {
	q.pool = pool
	q.queue, err = q.lab.createJobQueue(ctx, q.target, "none", "workerGroups="+effectGroup)
	if err == nil {
		q.broker, err = client.New(client.Config{URL: q.queue.url})
	}
	return err
}

func (q *queenEffects) add(ctx context.Context, first, last int64) error {
	var items [][]byte
	for n := first; n <= last; n++ {
		items = append(items, fmt.Appendf(nil, `{"queue":"%s","partition":"0","transactionId":"%s","payload":"%-*d"}`,
			q.queue.name, uuid.New(), jobBytes-2, n))
		if len(items) == effectPush || n == last {
			if _, err := q.broker.Push(ctx, items...); err != nil {
				return err
			}
			items = nil
		}
	}
	return nil
}

func (q *queenEffects) work(ctx context.Context, handle effectHandler) error {
	worker, err := client.NewWorker(client.WorkerConfig{
		Client: client.Config{URL: q.queue.url, Transport: &http.Transport{MaxIdleConnsPerHost: completeHandlers}},
		Queue:  q.queue.name, Group: effectGroup, Concurrency: completeHandlers,
	}, func(ctx context.Context, job *client.Job) error {
		var number int64
		if _, err := fmt.Sscanf(string(job.Payload), `"%d`, &number); err != nil {
			return err
		}
		return handle(ctx, number, func(tx pgx.Tx) error {
			if q.ackOnly {
				return nil
			}
			return client.Complete(ctx, job, tx.Exec)
		})
	})
	if err != nil {
		return err
	}
	if err := worker.Run(ctx); err != nil {
		return err
	}
	return q.awaitSweep(context.WithoutCancel(ctx))
}

// awaitSweep waits until the sweep has settled all receipts. It fails if the sweep had not kept up, so that the round lacks its cost.
func (q *queenEffects) awaitSweep(ctx context.Context) error {
	var unsettled, settled int64
	const unsettledSQL = "SELECT count(*) FROM queen.job_receipts WHERE settled_at IS NULL"
	err := q.pool.QueryRow(ctx, "SELECT ("+unsettledSQL+"), count(*) FROM queen.job_receipts WHERE settled_at > now() - $1::interval",
		completeLeadIn+completeRound).Scan(&unsettled, &settled)
	if err != nil {
		return err
	}
	if unsettled > settled {
		return fmt.Errorf("the sweep has settled %d receipts during the round, and left %d", settled, unsettled)
	}
	return poll.Within(time.Minute).Retry(ctx, func() error {
		if err := q.pool.QueryRow(ctx, unsettledSQL).Scan(&unsettled); err != nil || unsettled == 0 {
			return err
		}
		return fmt.Errorf("%d receipts are not settled", unsettled)
	})
}

func (q *queenEffects) unfinished(ctx context.Context) (int64, error) {
	depth, err := q.broker.Depth(ctx, q.queue.name, url.Values{"group": {effectGroup}})
	return depth.TotalPending, err
}

// riverEffects is River with JobCompleteTx. A job's number is its id.
type riverEffects struct{ riverQueue }

func riverEffectsLoad(_ *lab, t target) bench.Side {
	return &effects{effectSystem: &riverEffects{riverQueue{url: t.database, payload: payload(bench.Text, jobBytes)}}, database: t.database}
}

func (r *riverEffects) open(ctx context.Context, _ *pgxpool.Pool) error { return r.Prepare(ctx) }

func (r *riverEffects) add(ctx context.Context, first, last int64) error {
	return r.refill(ctx, int(last-first+1))
}

func (r *riverEffects) work(ctx context.Context, handle effectHandler) error {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, j *river.Job[job]) error {
		return handle(ctx, j.ID, func(tx pgx.Tx) error {
			_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, j)
			return err
		})
	}))
	c, err := river.NewClient(riverpgxv5.New(r.pool), &river.Config{
		Workers: workers, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: completeHandlers}},
		FetchCooldown: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	lasting := context.WithoutCancel(ctx) // a canceled context would interrupt the handlers
	if err := c.Start(lasting); err != nil {
		return err
	}
	<-ctx.Done()
	return c.Stop(lasting)
}

func (r *riverEffects) unfinished(ctx context.Context) (n int64, _ error) {
	err := r.pool.QueryRow(ctx, "SELECT count(*) FROM river_job WHERE state <> 'completed'").Scan(&n)
	return n, err
}
