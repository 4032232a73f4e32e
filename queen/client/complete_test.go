//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
	"queenmq/store/storetest"
)

// application is a database whose table effects has a row for each attempt that has committed.
type application struct {
	*cluster
	pool *pgxpool.Pool
}

func (c *cluster) application() application {
	a := application{c, storetest.Pool(c.t, c.db)}
	ok(a.pool.Exec(c.t.Context(), `CREATE TABLE effects (id text)`))
	return a
}

func (a application) effects() []string {
	return ok(pgx.CollectRows(ok(a.pool.Query(a.t.Context(), `SELECT id FROM effects ORDER BY id`)), pgx.RowTo[string]))
}

func (a application) config(kind groupKind) client.WorkerConfig {
	return client.WorkerConfig{Unordered: kind.unordered, Schema: a.db.Config().Schema}
}

func (a application) withPgx(ctx context.Context, job *client.Job) error {
	return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
		ok(tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, job.ID))
		return client.Complete(ctx, job, tx.Exec)
	})
}

func (a application) withSQL(ctx context.Context, job *client.Job) error {
	db := stdlib.OpenDBFromPool(a.pool)
	defer func() { must(a.t, db.Close()) }()
	tx := ok(db.BeginTx(ctx, nil))
	ok(tx.ExecContext(ctx, `INSERT INTO effects VALUES ($1)`, job.ID))
	if err := client.Complete(ctx, job, tx.ExecContext); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

func TestRefusalOfCompleteDecidesTheAck(t *testing.T) {
	t.Parallel()
	a := newCluster(t).application()
	a.push("a", "b")
	var results journal
	a.start(a.config(groupKind{}), func(ctx context.Context, job *client.Job) error {
		attempt := a.withPgx
		if job.ID == "b" {
			attempt = a.withSQL
		}
		stale, open := *job, ok(a.pool.Begin(ctx))
		stale.Offset = 99
		must(t, client.Complete(ctx, job, open.Exec))
		lost, busy := attempt(ctx, &stale), attempt(ctx, job)
		must(t, errors.Join(open.Rollback(ctx), attempt(ctx, job)))
		repeated := attempt(ctx, job)
		results.add(fmt.Sprint(errors.Is(lost, client.ErrLeaseLost), errors.Is(busy, client.ErrInProgress), errors.Is(repeated, client.ErrAlreadyCompleted)))
		results.add(client.AckStatus(ctx, lost) + "," + client.AckStatus(ctx, busy) + "," + client.AckStatus(ctx, repeated))
		return fmt.Errorf("wrapped: %w", repeated)
	}).drain()
	const each = "true true true retry,postpone,completed"
	want(t, each+" "+each+" [a b] []", results.String(), a.effects(), a.deadLetters())
}

// The broker finishes the job, and an extension then finds nothing to renew in its partition.
func TestHandlerGoesOnAfterItsCommit(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		a := c.application()
		a.push("slow")
		var extensions atomic.Int32
		extend, end, cause := make(chan struct{}), make(chan struct{}), make(chan error, 1)
		cfg := a.config(kind)
		cfg.URLs = []string{c.gateway(func(r *request) {
			if r.is("lease") {
				extensions.Add(1)
			}
			r.pass()
		})}
		w := c.startWith(cfg, func(ctx context.Context, job *client.Job) error {
			must(t, a.withPgx(ctx, job))
			select {
			case <-end:
			case <-ctx.Done():
			}
			cause <- context.Cause(ctx)
			return nil
		}, func(w *client.Worker, ctx context.Context) error { return client.RunAndExtend(ctx, w, extend) })
		poll.Until(t, "the broker has finished the job", func() bool {
			job, _ := c.Job(t.Context(), jobs, "slow", url.Values{"consumerGroup": {group}})
			return job.State == "finished"
		})
		poll.Until(t, "the worker has handled an extension", func() bool {
			extend <- struct{}{}
			return extensions.Load() > 1 || len(cause) > 0
		})
		close(end)
		want(t, "<nil> [slow]", await(t, cause), a.effects())
		w.drain()
	})
}

func TestCompleteCannotBeCombinedWithPush(t *testing.T) {
	t.Parallel()
	a := newCluster(t).application()
	a.configure(jobs, `{"retryLimit":0}`)
	a.push("before", "after", "reading")
	result := client.Message{Queue: "results", Payload: []byte("1")}
	a.start(a.config(groupKind{}), func(ctx context.Context, job *client.Job) error {
		if job.ID == "before" {
			job.Push(result)
			return a.withPgx(ctx, job)
		}
		return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
			ok(tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, job.ID))
			must(t, client.Complete(ctx, job, tx.Exec))
			if job.ID == "reading" { // the connection can run no statement
				defer ok(tx.Query(ctx, `SELECT 1`)).Close()
			}
			job.Push(result)
			return nil
		})
	}).drain()
	const reason = "client: Job.Push cannot be combined with Complete; call the SQL function push in the same transaction instead"
	want(t, "[before: "+reason+" after: "+reason+" reading: panic: "+reason+"] [] []", a.deadLetters(), a.effects(), a.stored("results"))
}

func TestCompleteOutsideATransactionIsRefused(t *testing.T) {
	t.Parallel()
	a := newCluster(t).application()
	a.configure(jobs, `{"retryLimit":0}`)
	a.push("pgx", "sql")
	db := stdlib.OpenDBFromPool(a.pool)
	defer func() { must(t, db.Close()) }()
	a.start(a.config(groupKind{}), func(ctx context.Context, job *client.Job) error {
		if job.ID == "pgx" {
			return client.Complete(ctx, job, a.pool.Exec)
		}
		return client.Complete(ctx, job, db.ExecContext)
	}).drain()
	want(t, "2", strings.Count(fmt.Sprint(a.deadLetters()), "Complete needs an open transaction"))
}

func TestJobWhoseTransactionDoesNotCommitFails(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		a := c.application()
		a.configure(jobs, `{"retryLimit":0}`)
		a.push("committed", "undone", "required", "plain")
		var reported journal
		cfg := a.config(kind)
		cfg.OnUncommitted = func(job *client.Job) { reported.add(job.ID) }
		a.start(cfg, func(ctx context.Context, job *client.Job) error {
			switch job.ID {
			case "committed":
				return a.withPgx(ctx, job)
			case "undone":
				tx := ok(a.pool.Begin(ctx))
				return errors.Join(client.Complete(ctx, job, tx.Exec), tx.Rollback(ctx))
			case "required":
				job.RequireComplete()
			}
			return nil
		}).drain()
		const reason = ": complete was called, but its transaction did not commit"
		want(t, "[required"+reason+" undone"+reason+"] [committed] [required undone]",
			slices.Sorted(slices.Values(a.deadLetters())), a.effects(), slices.Sorted(strings.FieldsSeq(reported.String())))
	})
}
