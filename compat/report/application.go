package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	applicationRate    = 200 // transactions a second
	applicationClients = 8
	applicationScale   = 10
	// applicationRound has 20 transactions above the 99th percentile, and two commits of each Kafka group.
	applicationRound = 2 * javaRound
)

var applicationColumns = []string{"Application's p50", "Application's p99", "Application's rate", "Queen's rate"}

// neighbor runs a load on Queen for as long as application runs, which takes about the given time.
// It returns the load's rate in that time.
type neighbor func(ctx context.Context, duration time.Duration, application func() error) (rate float64, err error)

// applicationSide is a PostgreSQL server with pgbench's tables, and its results by round.
type applicationSide struct {
	name  string
	start func(context.Context, *lab, target) (neighbor, error) // nil if the database has no Queen

	database                  string // URL
	neighbor                  neighbor
	p50, p99, rate, queenRate []float64
}

// sharedDatabase measures pgbench alone, and beside loads on a broker in its database.
func sharedDatabase(ctx context.Context, l *lab) (figures []figure, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	sides := []*applicationSide{
		{name: "Alone"},
		{name: "Beside the steady Kafka load", start: steadyKafka},
		{name: fmt.Sprint("Beside ", jobRate, " jobs a second"), start: steadyJobs},
	}
	for _, s := range sides {
		if err := s.prepare(ctx, l); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	order := slices.Clone(sides)
	for round := range 1 + l.rounds {
		duration := applicationRound
		if round == 0 {
			duration = max(l.warmUp, time.Second)
		}
		for _, s := range order {
			if err := s.round(ctx, round, duration); err != nil {
				return nil, fmt.Errorf("%s: %w", s.name, err)
			}
		}
		slices.Reverse(order)
	}
	for _, s := range sides {
		figures = append(figures, figure{s.name, s.cells(sides[0])})
	}
	return figures, nil
}

// prepare gives the side a server of its own, so that no other side's WAL or vacuum counts against it.
func (s *applicationSide) prepare(ctx context.Context, l *lab) error {
	own, err := startLab(ctx, l.options, 0)
	l.onClose(own.close)
	if err != nil {
		return err
	}
	var t target
	if s.start == nil {
		t.database, err = own.newDatabase(ctx)
	} else {
		t, err = own.startBroker(ctx, l.queen)
	}
	if err != nil {
		return err
	}
	s.database = t.database
	if err := s.pgbench(ctx, "--initialize", fmt.Sprint("--scale=", applicationScale)); err != nil {
		return err
	}
	s.neighbor = func(_ context.Context, _ time.Duration, application func() error) (float64, error) {
		return 0, application()
	}
	if s.start != nil {
		s.neighbor, err = s.start(ctx, own, t)
	}
	if err != nil {
		return err
	}
	return own.db.Settle(ctx)
}

func (s *applicationSide) pgbench(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "pgbench", append(args, s.database)...)
	// The role is named queen, so its tables would otherwise be created in Queen's schema.
	cmd.Env = append(os.Environ(), "PGOPTIONS=-c search_path=public")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// round runs pgbench beside the side's load. Round 0 is the warm-up, which is not recorded.
func (s *applicationSide) round(ctx context.Context, number int, duration time.Duration) error {
	dir, err := os.MkdirTemp("", "queen-pgbench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	duration = duration.Truncate(time.Second) // pgbench takes whole seconds
	syscall.Sync()
	queenRate, err := s.neighbor(ctx, duration, func() error {
		// The seed gives all sides of a round the same schedule.
		return s.pgbench(ctx, "--no-vacuum", "--protocol=prepared", fmt.Sprint("--client=", applicationClients), fmt.Sprint("--rate=", applicationRate),
			fmt.Sprint("--time=", duration.Seconds()), fmt.Sprint("--random-seed=", number), "--log", "--log-prefix="+filepath.Join(dir, "log"))
	})
	if err != nil || number == 0 {
		return err
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "log.*")) // the name ends with pgbench's process id
	if len(logs) != 1 {
		return fmt.Errorf("pgbench wrote %d logs, want 1", len(logs))
	}
	log, err := os.ReadFile(logs[0])
	if err != nil {
		return err
	}
	sorted, err := pgbenchLatencies(string(log))
	if err != nil {
		return err
	}
	p50, p99, rate := median(sorted), sorted[len(sorted)*99/100], float64(len(sorted))/duration.Seconds()
	slog.Info("measured", "side", s.name, "p50", p50, "p99", p99, "rate", rate, "queen", queenRate)
	s.p50, s.p99, s.rate, s.queenRate = append(s.p50, p50), append(s.p99, p99), append(s.rate, rate), append(s.queenRate, queenRate)
	return nil
}

// pgbenchLatencies returns the sorted latencies of a transaction log, in ms. With --rate, pgbench
// counts them from each transaction's scheduled start.
func pgbenchLatencies(log string) (sorted []float64, _ error) {
	for line := range strings.Lines(log) {
		var client, transaction, microseconds int
		if _, err := fmt.Sscan(line, &client, &transaction, &microseconds); err != nil {
			return nil, fmt.Errorf("pgbench logged %q: %w", line, err)
		}
		sorted = append(sorted, float64(microseconds)/1000)
	}
	if len(sorted) == 0 {
		return nil, errors.New("pgbench completed no transaction")
	}
	slices.Sort(sorted)
	return sorted, nil
}

func (s *applicationSide) cells(alone *applicationSide) string {
	latency := func(own, base []float64) string {
		text := fmt.Sprintf("%.1f ms", median(own))
		if s == alone {
			return text
		}
		return text + ": " + ratioCell(own, base)
	}
	rate := func(rates []float64) string {
		return fmt.Sprintf("%.0f/s (%.0f–%.0f)", median(rates), slices.Min(rates), slices.Max(rates))
	}
	cells := []string{latency(s.p50, alone.p50), latency(s.p99, alone.p99), rate(s.rate), ""}
	if s != alone {
		cells[3] = rate(s.queenRate)
	}
	return strings.Join(cells, " | ")
}
