package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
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
	cmd.Dir, cmd.Env = l.root, append(append(os.Environ(), env...), "QUEEN_BINARY="+l.queen)
	out, err := cmd.CombinedOutput()
	for _, m := range figureLine.FindAllStringSubmatch(string(out), -1) {
		figures = append(figures, figure{m[1], m[2]})
	}
	if err != nil || figures == nil {
		return figures, fmt.Errorf("%s failed or printed no figure (%v):\n%s", cmd, err, out) //nolint:errorlint // err may be nil
	}
	return figures, nil
}

// mirroring runs a test, because package migrate starts the mirror and MirrorMaker 2.
func mirroring(ctx context.Context, l *lab) ([]figure, error) {
	return l.figuresOf(ctx, []string{fmt.Sprint("MIRROR_ROUNDS=", l.rounds)},
		"go", "test", "-count=1", "-v", "-vet=off", "-timeout=1h", "-tags=clients,bench,long", "-run=^TestMirrorRate$", "./compat/migrate")
}

// failovers runs one workload, because all of them together leave the servers short of CPU.
func failovers(ctx context.Context, l *lab) ([]figure, error) {
	return l.figuresOf(ctx, []string{"CHAOS_ONLY=log"}, "make", "cluster-test", fmt.Sprint("CLUSTER_ROUNDS=", l.rounds), "ARGS=-run Failovers")
}
