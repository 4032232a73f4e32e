package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"
)

const (
	snapshotClients = 2
	// snapshotRound includes one round of retention.
	snapshotRound = 5 * time.Second
	// snapshotTimeMax ends the jobs of a system that has become very slow.
	snapshotTimeMax = 6 * time.Minute
)

var snapshotColumns = []string{"Jobs beside the snapshot", "PostgreSQL's CPU without it", "At its end"}

// longTransaction measures the cost of a job after many have run beside an open snapshot, against a new server without one.
func longTransaction(ctx context.Context, l *lab) (figures []figure, _ error) {
	for _, load := range []*jobSide{
		{name: "Job queue, 1 % waiting for a retry", system: queenJobs{}.start, binary: l.queen, failEvery: 100},
		{name: "Ordered group, one partition", system: queenJobs{order: "partition"}.start, binary: l.queen},
		{name: "River, 1 % waiting for a retry", system: riverJobs{cooldown: time.Millisecond, workers: waitingWorkers}.start, failEvery: 100},
	} {
		if !l.rows.MatchString(load.name) {
			continue
		}
		without := &jobSide{name: "No snapshot", system: load.system, binary: load.binary, failEvery: load.failEvery}
		jobs, err := l.besideSnapshot(ctx, load, without)
		if err != nil {
			return figures, fmt.Errorf("%s: %w", load.name, err)
		}
		figures = append(figures, figure{load.name, rounded(float64(jobs)) + " | " + without.cell(jobDatabaseCPU, nil) + " | " + load.cell(jobDatabaseCPU, without)})
	}
	return figures, nil
}

// besideSnapshot fills in the rounds of both sides, and returns how many jobs the first had run before them.
func (l *lab) besideSnapshot(ctx context.Context, beside, without *jobSide) (jobs int64, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	if err := beside.start(ctx, l); err != nil {
		return 0, err
	}
	report, err := pgx.Connect(ctx, beside.database)
	if err != nil {
		return 0, err
	}
	defer report.Close(ctx)
	if _, err := report.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1"); err != nil {
		return 0, err
	}
	for began := time.Now(); beside.pushed.Load() < l.snapshotJobs && time.Since(began) < snapshotTimeMax; {
		sample, err := beside.round(ctx, oneAfterAnother, snapshotRound)
		if err != nil {
			return 0, err
		}
		slog.Info("beside a snapshot", "side", beside.name, "jobs", beside.pushed.Load(), "figures", fmt.Sprintf("%.2f", sample))
	}
	jobs = beside.pushed.Load()
	if err := without.start(ctx, l); err != nil {
		return 0, err
	}
	if err := l.takeTurns(ctx, []*jobSide{beside, without}, oneAfterAnother, snapshotRound); err != nil {
		return 0, err
	}
	return jobs, report.Ping(ctx) // the snapshot has lasted
}

// oneAfterAnother is a jobLoad whose clients each push their next job when a job has started.
func oneAfterAnother(ctx context.Context, s *jobSide, done <-chan struct{}) ([]time.Duration, error) {
	delays := make([][]time.Duration, snapshotClients)
	clients, ctx := errgroup.WithContext(ctx)
	for i := range delays {
		clients.Go(func() error {
			for {
				if err := s.push(ctx); err != nil {
					return err
				}
				delay, err := s.awaitJob(ctx)
				if err != nil {
					return err
				}
				delays[i] = append(delays[i], delay)
				select {
				case <-done:
					return nil
				default:
				}
			}
		})
	}
	err := clients.Wait()
	return slices.Concat(delays...), err
}
