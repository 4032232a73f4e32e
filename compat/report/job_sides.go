package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// jobLeadIn precedes each round, and jobWarmUp is the length of the round that is discarded.
	jobLeadIn, jobWarmUp = 500 * time.Millisecond, 3 * time.Second
	// jobsAheadMax is more jobs than a turn at a fixed rate has.
	jobsAheadMax = 100_000
)

// jobMeasure is a figure of a round.
type jobMeasure int

const (
	jobDatabaseCPU jobMeasure = iota
	jobBrokerCPU
	jobWAL
	jobP50
	jobP99
	jobMeasures
)

var jobColumns = []string{"PostgreSQL's CPU", "Brokers' CPU", "WAL", "Delay, p50", "Delay, p99"}

// jobSide is a job system on a server of its own, and its results by round.
type jobSide struct {
	name      string
	system    jobSystem
	binary    string // empty for River
	failEvery int64  // if set, one of so many jobs fails

	ownServer
	pushJob pushJob
	pushed  atomic.Int64
	started chan time.Duration // the delay of each job
	rounds  [jobMeasures][]float64
}

// jobLoad sends jobs to a side until done is closed, and then waits for them. It returns their delays.
type jobLoad func(ctx context.Context, s *jobSide, done <-chan struct{}) ([]time.Duration, error)

func (s *jobSide) start(ctx context.Context, l *lab) (err error) {
	s.ownServer, err = l.startOwnServer(ctx, s.binary, 1, 0)
	if err != nil {
		return err
	}
	s.started = make(chan time.Duration, jobsAheadMax)
	s.pushJob, err = s.system(ctx, l, s.target, func(payload []byte) error {
		now := time.Now()
		var number, sent int64
		if _, err := fmt.Sscanf(string(payload), `"%d %d`, &number, &sent); err != nil {
			return err
		}
		s.started <- now.Sub(time.Unix(0, sent))
		if s.failEvery > 0 && number%s.failEvery == 0 {
			return errJobFailed
		}
		return nil
	})
	return err
}

// push stores a job, whose payload has its number and the time.
func (s *jobSide) push(ctx context.Context) error {
	return s.pushJob(ctx, fmt.Appendf(nil, `"%-*s"`, jobBytes-2, fmt.Sprint(s.pushed.Add(1), time.Now().UnixNano())))
}

// awaitJob returns the delay of the next job that starts.
func (s *jobSide) awaitJob(ctx context.Context) (time.Duration, error) {
	select {
	case delay := <-s.started:
		return delay, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(time.Minute):
		return 0, errors.New("no job has started for a minute")
	}
}

// takeTurns measures the sides under a load. The first round is a warm-up.
func (l *lab) takeTurns(ctx context.Context, sides []*jobSide, load jobLoad, duration time.Duration) error {
	order := slices.Clone(sides)
	for round := range 1 + l.rounds {
		length := duration
		if round == 0 {
			length = jobWarmUp
		}
		for _, s := range order {
			sample, err := s.round(ctx, load, length)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			slog.Info("measured", "side", s.name, "figures", fmt.Sprintf("%.2f", sample))
			for m := 0; m < len(sample) && round > 0; m++ {
				s.rounds[m] = append(s.rounds[m], sample[m])
			}
		}
		slices.Reverse(order)
	}
	return nil
}

// round returns the costs per job, and the delays. Times are in ms.
func (s *jobSide) round(ctx context.Context, load jobLoad, duration time.Duration) (sample [jobMeasures]float64, err error) {
	syscall.Sync()
	var before, after serverCost
	var jobs float64
	var errs [2]error
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(jobLeadIn)
		before, errs[0] = s.cost(ctx)
		pushed := s.pushed.Load()
		time.Sleep(duration)
		after, errs[1] = s.cost(ctx)
		jobs = float64(s.pushed.Load() - pushed)
	}()
	delays, err := load(ctx, s, done)
	<-done
	if err := errors.Join(err, errs[0], errs[1]); err != nil {
		return sample, err
	}
	slices.Sort(delays)
	return [jobMeasures]float64{
		(after.databaseSeconds - before.databaseSeconds) * 1000 / jobs, (after.brokerSeconds - before.brokerSeconds) * 1000 / jobs,
		(after.walBytes - before.walBytes) / jobs, delays[len(delays)/2].Seconds() * 1000, delays[len(delays)*99/100].Seconds() * 1000,
	}, nil
}

// cells returns the side's figures. Each has its ratio to that of base, unless base is nil.
func (s *jobSide) cells(base *jobSide) string {
	var cells []string
	for m := range jobMeasures {
		cells = append(cells, s.cell(m, base))
	}
	return strings.Join(cells, " | ")
}

func (s *jobSide) cell(m jobMeasure, base *jobSide) string {
	own := s.rounds[m]
	text := fmt.Sprintf("%.2g ms", median(own))
	switch {
	case slices.Max(own) == 0:
		return ""
	case m == jobWAL:
		text = rounded(median(own)) + " B"
	case median(own) >= 10:
		text = rounded(median(own)) + " ms"
	}
	if base == nil || slices.Max(base.rounds[m]) == 0 {
		return text
	}
	return text + ": " + ratioCell(own, base.rounds[m])
}
