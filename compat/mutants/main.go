// Command mutants compiles known bugs into the product, one at a time, and checks that a test catches
// each. The test must also pass without the bug. Run it from the repository's root, with make mutants.
//
// Each file of mutants covers one feature.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

func main() {
	base := flag.String("base", "main", "run the mutants whose code, test or definition differs from this `commit`")
	names := flag.String("run", "", "run the mutants whose name matches this `pattern`, changed or not; . runs all")
	flag.Parse()
	if *names != "" {
		*base = ""
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := checkMutants(ctx, *base, *names)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func checkMutants(ctx context.Context, base, names string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	r := &runner{root: root, scratch: scratch}
	selected, err := r.choose(ctx, base, names)
	if err != nil {
		return err
	}
	fmt.Printf("running %d of %d mutants\n", len(selected), len(mutants))
	var failed atomic.Int64
	var running errgroup.Group
	running.SetLimit(runtime.NumCPU() + 1) // tests often wait
	for _, m := range selected {
		running.Go(func() error {
			began := time.Now()
			err := r.check(ctx, m)
			switch {
			case ctx.Err() != nil:
			case err != nil:
				failed.Add(1)
				fmt.Printf("FAIL   %s: %v\n", m.name, err)
			default:
				fmt.Printf("caught %s (%s, %s)\n", m.name, m.test, time.Since(began).Round(time.Second))
			}
			return ctx.Err()
		})
	}
	if err := running.Wait(); err != nil {
		return err
	}
	if n := failed.Load(); n > 0 {
		return fmt.Errorf("%d of %d mutants were not caught", n, len(selected))
	}
	return nil
}

// choose returns the mutants whose name matches the pattern. If base is not empty, their code, test or
// definition must also have changed since the branch left that commit.
func (r *runner) choose(ctx context.Context, base, names string) ([]mutant, error) {
	pattern, err := regexp.Compile(names)
	if err != nil {
		return nil, err
	}
	var changed string
	if base != "" {
		changed, err = run(ctx, r.root, nil, "git", "diff", "--name-only", "--merge-base", base, "--")
		if err != nil {
			return nil, fmt.Errorf("list the files changed since %s: %w: %s", base, err, changed)
		}
	}
	var selected []mutant
	for _, m := range mutants {
		affected, err := m.dependsOn(r.root, strings.Split(changed, "\n"))
		if err != nil {
			return nil, err
		}
		if pattern.MatchString(m.name) && (affected || base == "") {
			selected = append(selected, m)
		}
	}
	return selected, nil
}
