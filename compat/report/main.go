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
	"strings"
	"syscall"
	"time"

	"queenmq/cmd/queen/bench"
)

type options struct {
	root, queen, base string
	tables            []table
	rows              *regexp.Regexp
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

// size returns the size of a load that does not run for a fixed time.
func (o options) size(usual int) int {
	if o.short {
		return usual / 100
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
	names := flags.String("tables", "", "measure only these tables, with commas between their `names`: "+tableNames())
	rows := flags.String("rows", "", "measure only the rows whose load matches this `regexp`")
	flags.IntVar(&o.rounds, "rounds", 5, "pairs of rounds per figure")
	flags.DurationVar(&o.duration, "duration", time.Second, "measured time of a round, in the tables that have no length of their own")
	flags.Int64Var(&o.snapshotJobs, "snapshot-jobs", 100_000, "jobs that run beside the snapshot before it is measured")
	flags.DurationVar(&o.warmUp, "warm-up", 15*time.Second, "load on Kafka before its first comparison of each kind")
	flags.BoolVar(&o.short, "short", false, "for a first look, shorten the tables jobs, sqljobs, java, distant, ids, limits and sizing")
	flags.BoolVar(&o.write, "write", false, "also write the tables to compat/report/RESULTS.md")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	var errs [5]error
	o.tables, errs[0] = selectTables(*names)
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
	if err := o.installTools(ctx); err != nil {
		return err
	}
	l, err := startLab(ctx, o, 0)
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
	for _, t := range o.tables {
		if ctx.Err() != nil {
			break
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
			failures = errors.Join(failures, writeTable(o.root, t.name, text+"\n"+l.caption(t, conditions)))
		}
	}
	if measured == 0 && failures == nil {
		return errors.New("-rows or -base leaves nothing to measure in these tables")
	}
	return errors.Join(failures, ctx.Err())
}

// installTools installs the programs that the selected tables need.
func (o options) installTools(ctx context.Context) error {
	tools := []string{"postgresql"}
	for _, t := range o.tables {
		tools = append(tools, strings.Fields(t.tools)...)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(o.root, ".ci", "need"), tools...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = o.root, os.Stderr, os.Stderr
	return cmd.Run()
}

// row is a comparison with its results.
type row struct {
	comparison
	result result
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
		r, err := l.compare(ctx, c)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s, against %s: %w", c.name, c.against.name, err))
			continue
		}
		rows = append(rows, row{c, r})
	}
	if t.program != nil && (t.selects || l.base == "" && l.rows.String() == "") {
		slog.Info("measuring", "table", t.name)
		var err error
		figures, err = t.program(ctx, l)
		failures = errors.Join(failures, err)
	}
	return rows, figures, failures
}
