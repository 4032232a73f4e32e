package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
)

const (
	manyQueues = 150
	// bulkBacklog is what waits behind an urgent job. urgentJobs is how many of those the scripts push.
	bulkBacklog, urgentJobs = 100_000, 100
)

// pools compares a worker of many queues with a worker of one.
func pools() (all []comparison) {
	for _, w := range []struct {
		name   string
		script queenScript
	}{
		{"Python", queenScript{backlog: pythonBacklog, script: "run_queen.py", args: []string{"plain"}}},
		{"Node", queenScript{backlog: nodeBacklog, script: "run_queen.mjs"}},
	} {
		for _, busy := range []int{1, manyQueues} {
			many := w.script
			many.idle, many.busy = manyQueues-busy, busy
			all = append(all, comparison{
				name: fmt.Sprintf("%s, jobs in %d of %d queues", w.name, busy, manyQueues), start: onOwnServer(withFlags()),
				load: many.load, against: peer{name: "One queue"}, other: w.script.load,
			})
		}
	}
	return all
}

// urgentDelay measures the time from the push of a job to its start, while a later queue keeps all handlers busy.
func urgentDelay(ctx context.Context, l *lab) (figures []figure, _ error) {
	t, err := onOwnServer(withFlags())(ctx, l)
	if err != nil {
		return nil, err
	}
	for _, w := range [][2]string{{"Python", "run_urgent.py"}, {"Node", "run_urgent.mjs"}} {
		for _, milliseconds := range []string{"1", "20"} {
			delays, err := urgentDelays(ctx, &queenScript{lab: l, target: t, idle: 1, script: w[1], args: []string{milliseconds}})
			if err != nil {
				return figures, err
			}
			figures = append(figures, figure{
				fmt.Sprintf("%s, from the push of an urgent job to its start, beside 100,000 jobs of %s ms", w[0], milliseconds),
				fmt.Sprintf("p50 %.0f ms, p99 %.0f ms", delays[urgentJobs/2], delays[urgentJobs*99/100-1]),
			})
		}
	}
	return figures, nil
}

// urgentDelays returns the sorted delays that a script reports.
func urgentDelays(ctx context.Context, q *queenScript) ([]float64, error) {
	if err := q.open(ctx, nil); err != nil {
		return nil, err
	}
	if err := q.add(ctx, 1, bulkBacklog); err != nil {
		return nil, err
	}
	cmd, err := q.worker(ctx)
	if err != nil {
		return nil, err
	}
	delays, err := numbersOf(cmd, urgentJobs)
	slices.Sort(delays)
	return delays, err
}

// numbersOf runs a command that prints a JSON array of n numbers.
func numbersOf(cmd *exec.Cmd, n int) (numbers []float64, _ error) {
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &numbers)
	}
	if err == nil && len(numbers) != n {
		err = fmt.Errorf("it printed %d numbers, want %d", len(numbers), n)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cmd, err)
	}
	return numbers, nil
}
