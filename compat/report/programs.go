package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
)

// figure is a measurement that is not a comparison of this package.
type figure struct{ measure, result string }

// figureLine matches a line by which a program reports a figure. See harness.Figure.
var figureLine = regexp.MustCompile(`(?m)figure: (.+?) \| (.+)$`)

// figuresOf runs a command in the repository and returns the figures that it prints.
func (l *lab) figuresOf(ctx context.Context, env []string, name string, args ...string) (figures []figure, _ error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it stops its servers
	cmd.Dir, cmd.Env = l.root, append(append(os.Environ(), env...), "QUEEN_BINARY="+l.queen, "FIGURES_ONLY=1")
	out, err := cmd.CombinedOutput()
	for _, m := range figureLine.FindAllStringSubmatch(string(out), -1) {
		figures = append(figures, figure{m[1], m[2]})
	}
	if err != nil || figures == nil {
		return figures, fmt.Errorf("%s failed or printed no figure (%v):\n%s", cmd, err, out) //nolint:errorlint // err may be nil
	}
	return figures, nil
}

// perfTest runs a test of package compat/perf.
func (l *lab) perfTest(ctx context.Context, test string, env ...string) ([]figure, error) {
	return l.goTest(ctx, "./compat/perf", "bench,long", test, env...)
}

func (l *lab) goTest(ctx context.Context, pkg, tags, test string, env ...string) ([]figure, error) {
	return l.figuresOf(ctx, env, "go", "test", "-count=1", "-v", "-vet=off", "-timeout=1h", "-tags", tags, "-run", "^"+test+"$", pkg)
}

func tenMillionIDs(ctx context.Context, l *lab) ([]figure, error) {
	return l.perfTest(ctx, "TestTenMillionIDs")
}

func outbox(ctx context.Context, l *lab) ([]figure, error) {
	return l.perfTest(ctx, "TestOutboxBench", "OUTBOX_TIME="+l.duration.String(), "SNAPSHOT_TIME=1m")
}

func mirroring(ctx context.Context, l *lab) ([]figure, error) {
	return l.goTest(ctx, "./compat/migrate", "clients,bench", "TestMirror(Rate|Memory)", fmt.Sprint("MIRROR_ROUNDS=", l.rounds))
}

// failovers runs one workload, because all of them together leave the servers short of CPU.
func failovers(ctx context.Context, l *lab) ([]figure, error) {
	return l.figuresOf(ctx, []string{"CHAOS_ONLY=log"}, "make", "cluster-test", fmt.Sprint("CLUSTER_ROUNDS=", l.rounds), "ARGS=-run Failovers")
}

func scaling(ctx context.Context, l *lab) ([]figure, error) {
	return l.perfTest(ctx, "TestCost", "SCALE=headline:100,100000")
}

// emptyMeasures selects the rows of the table of empty partitions.
var emptyMeasures = regexp.MustCompile(`^(Tables|Broker RSS (after the|at)|Idle \||First (push \||pop)|Later|Retention|Scrapes|Console /( \||topic\?|groups)|queen |Seek|Delete|Removal)`)

func emptyPartitions(ctx context.Context, l *lab) ([]figure, error) {
	figures, err := l.perfTest(ctx, "TestFinishedPartitions", "FINISHED=10000 1000000")
	return slices.DeleteFunc(figures, func(f figure) bool { return !emptyMeasures.MatchString(f.measure + " | ") }), err
}

func partitionPerOrder(env ...string) func(context.Context, *lab) ([]figure, error) {
	return func(ctx context.Context, l *lab) ([]figure, error) {
		return l.perfTest(ctx, "TestPartitionPerOrder", env...)
	}
}

func sizing(ctx context.Context, l *lab) ([]figure, error) {
	return l.perfTest(ctx, "TestSizing", "SIZING_MB=500", "ORDERS=10000")
}

func mergedReads(ctx context.Context, l *lab) ([]figure, error) {
	kafka, err := l.startKafka(ctx)
	if err != nil {
		return nil, err
	}
	return l.figuresOf(ctx, []string{"COMPAT_SEEDS=" + kafka.kafka, "RECORDS=30000"}, "cmd/queen/bench/singles.sh")
}
