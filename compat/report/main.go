package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"syscall"
	"time"

	"queenmq/cmd/queen/bench"
)

type options struct {
	root, queen, base string
	tables, rows      *regexp.Regexp
	rounds            int
	snapshotJobs      int64
	duration, warmUp  time.Duration
	write, short      bool
	settings          map[string]string // of PostgreSQL, besides those of the embedded server
}

// shortRound still has jobs at the lowest rate. It misses periodic work, so it is only for a first look.
const shortRound = 3 * time.Second

// round returns the length of a round that -duration does not set.
func (o options) round(usual time.Duration) time.Duration {
	if o.short {
		return shortRound
	}
	return usual
}

func main() {
	o, err := parseOptions(os.Args[1:])
	if err == nil {
		debug.SetGCPercent(300) // as in queen bench, to leave the CPU to the servers
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = run(ctx, o)
		stop()
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("report", flag.ContinueOnError)
	flags.StringVar(&o.root, "root", ".", "the repository, with bin/queen built")
	flags.StringVar(&o.base, "base", "", "compare each load with this other queen `binary` instead of its peer")
	tables := flags.String("tables", "", "measure only the tables whose name matches this `regexp`")
	rows := flags.String("rows", "", "measure only the rows whose load matches this `regexp`")
	flags.IntVar(&o.rounds, "rounds", 5, "pairs of rounds per figure")
	flags.DurationVar(&o.duration, "duration", time.Second, "measured time of a round, except in the tables jobs, sqljobs, snapshot, java, distant, workers, complete and application")
	flags.Int64Var(&o.snapshotJobs, "snapshot-jobs", 100_000, "jobs that run beside the snapshot before it is measured")
	flags.DurationVar(&o.warmUp, "warm-up", 15*time.Second, "load on Kafka before its first comparison of each kind")
	flags.BoolVar(&o.short, "short", false, "shorten the rounds of the tables jobs, sqljobs, java and distant to "+shortRound.String())
	flags.BoolVar(&o.write, "write", false, "also write the tables and the chart to docs")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	var errs [5]error
	o.tables, errs[0] = regexp.Compile(*tables)
	o.rows, errs[1] = regexp.Compile(*rows)
	o.root, errs[2] = filepath.Abs(o.root)
	o.queen = filepath.Join(o.root, "bin", "queen")
	_, errs[3] = exec.LookPath(o.queen)
	if o.base != "" {
		_, errs[4] = exec.LookPath(o.base)
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; select with -tables and -rows", flags.Arg(0))
	case o.rounds < 1 || o.rounds > bench.RoundsMax:
		return o, fmt.Errorf("-rounds is %d, must be 1 to %d", o.rounds, bench.RoundsMax)
	case o.duration < lightTurn || o.duration > bench.DurationMax || o.warmUp < 0 || o.warmUp > bench.DurationMax:
		return o, fmt.Errorf("-duration must be %s to %s, and -warm-up at most as long", lightTurn, bench.DurationMax)
	case o.write && (o.base != "" || *rows != "" || o.short):
		return o, errors.New("-write needs whole tables with their own peers and rounds; remove -base, -rows and -short")
	}
	return o, errors.Join(errs[:]...)
}

// run measures and prints the selected tables. A figure that fails does not stop the others, but
// its table is not written.
func run(ctx context.Context, o options) (err error) {
	l, err := startLab(ctx, o, addedRoundTrip)
	defer func() { err = errors.Join(err, l.close()) }()
	if err != nil {
		return err
	}
	conditions, err := l.conditions(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, l.caption(table{}, conditions))
	var failures error
	measured := 0
	for _, t := range tables() {
		if !o.tables.MatchString(t.name) || ctx.Err() != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(o.root, t.needs)); err != nil {
			slog.Warn("skipping an optional table; make bench NAME=list says how to build its peer", "table", t.name, "missing", t.needs)
			continue
		}
		rows, figures, err := l.measure(ctx, t)
		failures = errors.Join(failures, err)
		if len(rows)+len(figures) == 0 {
			continue
		}
		measured++
		text := formatTable(t, rows, figures)
		fmt.Fprintf(os.Stdout, "%s:\n\n%s\n", t.name, text)
		if o.write && err == nil {
			failures = errors.Join(failures, writeTable(o.root, t, text+"\n"+l.caption(t, conditions), rows))
		}
	}
	if measured == 0 && failures == nil {
		return errors.New("-tables and -rows select nothing; the names are in tables.go")
	}
	return errors.Join(failures, ctx.Err())
}

// row is a comparison with its results.
type row struct {
	comparison
	result  result
	delayed *result // with the longer round trip, if the table has that column
}

func (l *lab) measure(ctx context.Context, t table) (rows []row, figures []figure, failures error) {
	for _, c := range t.comparisons {
		if !l.rows.MatchString(c.name) || ctx.Err() != nil {
			continue
		}
		if l.base != "" {
			if len(rows) > 0 && rows[len(rows)-1].name == c.name {
				continue // the same load, listed again for another peer
			}
			c = l.againstBase(c)
		}
		slog.Info("measuring", "table", t.name, "load", c.name, "against", c.against.name)
		r := row{comparison: c}
		var err error
		r.result, err = l.compare(ctx, c, false)
		if err == nil && t.delayed {
			r.delayed = new(result)
			*r.delayed, err = l.compare(ctx, c, true)
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s, against %s: %w", c.name, c.against.name, err))
			continue
		}
		rows = append(rows, r)
	}
	if t.program != nil && (t.selects || l.base == "" && l.rows.String() == "") {
		slog.Info("measuring", "table", t.name)
		var err error
		figures, err = t.program(ctx, l)
		failures = errors.Join(failures, err)
	}
	return rows, figures, failures
}
