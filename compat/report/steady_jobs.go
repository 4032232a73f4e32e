package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// jobRound includes two rounds of retention, and usually one of autovacuum.
	jobRound = 10 * time.Second
	// jobPushesMax limits the pushes in flight.
	jobPushesMax = 64
)

// ordinaryJobs measures single jobs that arrive at a fixed rate, while the workers wait.
func ordinaryJobs(ctx context.Context, l *lab) ([]figure, error) {
	return l.jobFigures(ctx, []*jobSide{
		{name: "100/s: River, cooldown of 1 ms", system: riverJobs{cooldown: time.Millisecond, workers: waitingWorkers}.start},
		{name: "100/s: River, defaults", system: riverJobs{workers: riverWorkers}.start},
		{name: "100/s: Queen, carried acks", system: queenJobs{}.start, binary: l.queen},
		{name: "100/s: Queen, Go worker", system: queenJobs{goWorker: true}.start, binary: l.queen},
	}, 100)
}

// jobsFromSQL measures jobs that an application adds in its own transactions.
func jobsFromSQL(ctx context.Context, l *lab) (figures []figure, _ error) {
	river := riverJobs{cooldown: time.Millisecond, workers: waitingWorkers, inTransaction: true}
	queen := queenJobs{goWorker: true, fromSQL: true}
	for _, rate := range []int{1, 100} {
		measured, err := l.jobFigures(ctx, []*jobSide{
			{name: fmt.Sprintf("%d/s: River, cooldown of 1 ms", rate), system: river.start},
			{name: fmt.Sprintf("%d/s: Queen, Go worker", rate), system: queen.start, binary: l.queen},
		}, rate)
		figures = append(figures, measured...)
		if err != nil {
			return figures, err
		}
	}
	return figures, nil
}

// jobFigures measures the sides that -rows selects. Their ratios are to the first of a group.
func (l *lab) jobFigures(ctx context.Context, sides []*jobSide, rate int) (figures []figure, _ error) {
	sides = slices.DeleteFunc(sides, func(s *jobSide) bool { return !l.rows.MatchString(s.name) })
	for _, group := range l.jobGroups(sides) {
		if err := l.compareJobs(ctx, group, rate); err != nil {
			return figures, err
		}
		figures = append(figures, figure{"**" + group[0].name + "**", group[0].cells(nil)})
		for _, s := range group[1:] {
			figures = append(figures, figure{s.name, s.cells(group[0])})
		}
	}
	return figures, nil
}

// jobGroups returns the sides that take turns. With -base, each of Queen's sides has that binary before it.
func (l *lab) jobGroups(sides []*jobSide) (groups [][]*jobSide) {
	if l.base == "" && len(sides) > 0 {
		return [][]*jobSide{sides}
	}
	for _, s := range sides {
		if s.binary != "" {
			groups = append(groups, []*jobSide{{name: "The base", system: s.system, binary: l.base}, s})
		}
	}
	return groups
}

func (l *lab) compareJobs(ctx context.Context, sides []*jobSide, rate int) (err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	for _, s := range sides {
		if err := s.start(ctx, l); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return l.takeTurns(ctx, sides, atRate(rate), l.round(jobRound))
}

func atRate(rate int) jobLoad {
	return func(ctx context.Context, s *jobSide, done <-chan struct{}) (delays []time.Duration, err error) {
		jobs, err := pushAtRate(ctx, rate, done, s.push)
		for ; err == nil && jobs > 0; jobs-- {
			var delay time.Duration
			delay, err = s.awaitJob(ctx)
			delays = append(delays, delay)
		}
		return delays, err
	}
}

// pushAtRate calls push until done is closed, without waiting for earlier calls, and returns their number. The intervals
// vary by half, so that they do not keep step with a system's own timers.
func pushAtRate(ctx context.Context, rate int, done <-chan struct{}, push func(context.Context) error) (pushed int, _ error) {
	var pushes errgroup.Group
	pushes.SetLimit(jobPushesMax)
	interval, random := float64(time.Second)/float64(rate), rand.New(rand.NewPCG(1, 2))
	for due := time.Now(); ; due = due.Add(time.Duration(interval * (0.5 + random.Float64()))) {
		select {
		case <-done:
			return pushed, pushes.Wait()
		case <-time.After(time.Until(due)):
		}
		pushed++
		pushes.Go(func() error { return push(ctx) })
	}
}
