package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
)

const (
	// workerLeadIn lasts from a process's first completed job until it is measured. Its pools fill, and Node compiles its code.
	workerLeadIn, workerRound = 1500 * time.Millisecond, 2500 * time.Millisecond
	// workerTimeout limits the wait for a process's first job, and for its exit.
	workerTimeout = 30 * time.Second
)

// pythonAndNode compares the workers of queen/client/python and queen/client/node with job libraries of their languages.
func pythonAndNode() []comparison {
	row := func(name string, queen load, other jobLibrary) comparison {
		against := peer{name: other.name, start: onOwnServer(emptyDatabase)}
		return comparison{name: name, start: onOwnServer(withFlags()), load: queen, against: against, other: other.load}
	}
	return []comparison{
		row("Python, async handlers", queenWorker(pythonBacklog, "run_queen.py"), procrastinate()),
		row("Node", queenWorker(nodeBacklog, "run_queen.mjs"), graphileWorker()),
	}
}

// workerSystem is a queue whose worker is a process. Its jobs are numbered from 1.
type workerSystem interface {
	open(ctx context.Context, pool *pgxpool.Pool) error
	add(ctx context.Context, first, last int64) error
	// unfinished counts the jobs whose completion is not committed, including those that the worker holds.
	unfinished(ctx context.Context) (int64, error)
	// worker returns a command that runs jobs until SIGTERM.
	worker(ctx context.Context) (*exec.Cmd, error)
}

// workerProcess is the side on which a new process works off a backlog of empty jobs in each round. The process
// reports nothing. Its jobs are the difference between two counts in the database.
type workerProcess struct {
	workerSystem
	name, database string
	backlog        int64 // restored after each round

	pool  *pgxpool.Pool
	added int64
}

func (w *workerProcess) Name() string { return w.name }

func (*workerProcess) Clients() int { return 1 }

func (w *workerProcess) Prepare(ctx context.Context) (err error) {
	w.pool, err = pgxpool.New(ctx, w.database)
	if err != nil {
		return err
	}
	if err := w.open(ctx, w.pool); err != nil {
		return err
	}
	return w.refill(ctx, w.backlog)
}

// refill adds jobs. It leaves the server with current statistics, and without dead rows or dirty pages.
func (w *workerProcess) refill(ctx context.Context, n int64) error {
	err := w.add(ctx, w.added+1, w.added+n)
	w.added += n
	for _, sql := range []string{"VACUUM ANALYZE", "CHECKPOINT"} {
		if err == nil {
			_, err = w.pool.Exec(ctx, sql)
		}
	}
	return err
}

func (w *workerProcess) Round(ctx context.Context, _ bench.Times, m *bench.Meter) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	cmd, err := w.worker(running)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, workerTimeout
	if err := cmd.Start(); err != nil {
		return err
	}
	measured := make(chan error, 1)
	go func() {
		defer stop()
		measured <- w.measure(running, m)
	}()
	exit := cmd.Wait() // the context's error, if the process exits with 0 after the signal
	stop()
	err = <-measured
	if !errors.Is(exit, context.Canceled) {
		return errors.Join(fmt.Errorf("%s did not run until SIGTERM and then stop in order: %s", cmd, cmd.ProcessState), err)
	}
	if err != nil {
		return err
	}
	left, err := w.unfinished(ctx)
	if err != nil {
		return err
	}
	return w.refill(ctx, w.backlog-left)
}

// measure waits until the worker is at full load, and counts the jobs that it then completes in a round.
func (w *workerProcess) measure(ctx context.Context, m *bench.Meter) error {
	err := poll.Within(workerTimeout).Retry(ctx, func() error {
		if left, err := w.unfinished(ctx); err != nil || left < w.backlog {
			return err
		}
		return errors.New("the worker has completed no job")
	})
	if err != nil {
		return err
	}
	before, from, err := w.countAt(ctx, time.Now().Add(workerLeadIn))
	if err != nil {
		return err
	}
	after, to, err := w.countAt(ctx, from.Add(workerRound))
	if err != nil {
		return err
	}
	// The last jobs are all in the worker's batches, so it slows down before the count is 0.
	if after < w.backlog/10 {
		return fmt.Errorf("the backlog of %d jobs ran out; raise it in worker_systems.go", w.backlog)
	}
	done := int(before - after)
	m.Measure(from, to)
	m.Shard(0).Answered(time.Time{}, from, done, done*jobBytes)
	return nil
}

// countAt waits for a time and counts the unfinished jobs. It also returns when the count began, which is when it took its snapshot.
func (w *workerProcess) countAt(ctx context.Context, due time.Time) (n int64, at time.Time, err error) {
	select {
	case <-ctx.Done():
		return 0, at, ctx.Err()
	case <-time.After(time.Until(due)):
	}
	at = time.Now()
	n, err = w.unfinished(ctx)
	return n, at, err
}

func (*workerProcess) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

func (w *workerProcess) Close(context.Context) error {
	if w.pool != nil {
		w.pool.Close()
	}
	return nil
}
