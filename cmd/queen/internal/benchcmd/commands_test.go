//go:build long

package benchcmd

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
)

func runQueen(args ...string) (code int, stdout, stderr string) {
	var grammar struct {
		Bench Commands `cmd:""`
	}
	var out, log bytes.Buffer
	env := &command.Env{Ctx: context.Background(), Stdout: &out, Stderr: &log, Log: slog.New(slog.DiscardHandler)}
	code = command.Run(env, &grammar, args)
	return code, out.String(), log.String()
}

func TestBenchRejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	f := func(want string, args ...string) {
		t.Helper()
		code, out, log := runQueen(append([]string{"bench"}, args...)...)
		if code != command.ExitUsage || out != "" || !strings.Contains(log, want) {
			t.Errorf("queen bench %v: code %d, stdout %q, stderr %q; want code %d and %q", args, code, out, log, command.ExitUsage, want)
		}
	}
	f("--rounds", "produce", "--rounds=0")
	f("--rounds", "baseline", "--rounds=101")
	f("--duration", "push", "--duration=11m")
	f("--size", "produce", "--size=10")
	f("--fill", "consume", "--fill=0")
	f("--batch", "push", "--batch=0")
	f("--batch", "pop", "--batch=10001")
	f("--duplicates", "dedup", "--batch=10", "--duplicates=9")
	f("--turn", "dedup", "--turn=0s")
	f("--vs baseline", "consume", "--vs=baseline")
	f("--vs baseline", "pop", "--vs=baseline")
	f("--vs baseline", "e2e", "--vs=baseline")
	f("--rate", "e2e", "--rate=0")
	f("--linger", "e2e", "--linger=-1s")
	f("--messages", "pop", "--messages=0")
	f("--engine", "push", "--engine", "--serve")
	f("--engine", "push", "--engine", "--vs=127.0.0.1:1")
	f("--vs rows", "push", "--vs=rows", "--dedup-window=0")
	f("--size", "kafka", "--vs=127.0.0.1:1", "--sizes=10")
	f("--partitions", "kafka", "--vs=127.0.0.1:1", "--partition-counts=0")
	f("--vs", "kafka")
	f("--brokers", "produce", "--brokers=nowhere")
	f("--serve", "produce", "--serve", "--data-dir=/x")
}

func TestBenchExplainsAnUnreachableTarget(t *testing.T) {
	t.Parallel()
	f := func(want string, args ...string) {
		t.Helper()
		code, out, log := runQueen(append([]string{"bench"}, args...)...)
		if code != command.ExitFailed || out != "" || !strings.Contains(log, want) {
			t.Errorf("queen bench %v: code %d, stdout %q, stderr %q; want code %d and %q", args, code, out, log, command.ExitFailed, want)
		}
	}
	f("--brokers", "produce", "--brokers=127.0.0.1:1", "--rounds=1")
	f("--http", "push", "--http=127.0.0.1:1", "--rounds=1")
	f("queen serve", "baseline", "--data-dir="+filepath.Join(t.TempDir(), "none"))
	f("--database-url", "baseline", "--database-url=postgres://127.0.0.1:1/x")
}

func TestMatrixHasEveryCombinationOnce(t *testing.T) {
	t.Parallel()
	c := matrixCommand{
		Loads: []string{"produce", "consume", "e2e"}, Sizes: []int{1024, 100}, PartitionCounts: []int{1, 100},
		Compressions: []string{"none", "lz4"}, Flushes: []string{"default", "append"},
	}
	count := make(map[string]int)
	seen := make(map[bench.Cell]bool)
	for _, cell := range c.cells() {
		count[cell.Load+" "+cell.Compression+" "+cell.Flush]++
		if seen[cell] {
			t.Errorf("%+v is there twice", cell)
		}
		seen[cell] = true
	}
	want := map[string]int{
		"produce none default": 4, "produce lz4 default": 4, "produce none append": 4, "produce lz4 append": 4,
		"consume none default": 4, "consume lz4 default": 4, "e2e none default": 4, "e2e none append": 4,
	}
	if !maps.Equal(count, want) {
		t.Errorf("cells %v, want %v", count, want)
	}
}
