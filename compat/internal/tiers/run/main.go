// Command run runs the tests of a tier. Run it from the repository's root, through the Makefile.
//
//	run quick|gate|check [FLAG...]  the flags are those of go test
//	run share N [FLAG...]           N is a share's number, or "commit" for the share of the current commit
//	run fuzz TIME                   TIME is a value of -fuzztime, for each target
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/compat/internal/tiers"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	all, err := tiers.Load(os.DirFS("."))
	if err != nil {
		return err
	}
	switch {
	case len(args) > 0 && args[0] == "quick":
		return runSteps(ctx, all, tiers.QuickSteps(all), args[1:])
	case len(args) > 0 && args[0] == "gate":
		return runSteps(ctx, all, tiers.GateSteps(all), args[1:])
	case len(args) > 0 && args[0] == "check":
		err := runSteps(ctx, all, tiers.CheckSteps(all), args[1:])
		for share := range tiers.Shares {
			err = errors.Join(err, runTargets(ctx, share+1))
		}
		return err
	case len(args) > 1 && args[0] == "share":
		return runShare(ctx, all, args[1], args[2:])
	case len(args) == 2 && args[0] == "fuzz":
		return fuzz(ctx, tiers.FuzzTargets(all), args[1])
	}
	return errors.New("usage: run (quick | gate | check | share N) [FLAG...], or run fuzz TIME")
}

// runSteps runs all steps, also after one has failed.
func runSteps(ctx context.Context, all []tiers.Test, steps []tiers.Step, flags []string) (failed error) {
	for _, s := range steps {
		if len(s.Tests) == 0 {
			continue
		}
		what, began := fmt.Sprintf("%d tests in %d packages", len(s.Tests), len(s.Packages())), time.Now()
		if s.Race {
			what += ", with the race detector"
		}
		fmt.Fprintln(os.Stderr, "Running", what)
		cmd := goCommand(ctx, slices.Concat([]string{"test"}, s.Args(all), flags)...)
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), s.Env...), os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", what, err))
		}
		fmt.Fprintln(os.Stderr, "They took", time.Since(began).Round(time.Second))
	}
	return failed
}

func runShare(ctx context.Context, all []tiers.Test, which string, flags []string) error {
	share, err := chooseShare(ctx, which)
	if err != nil {
		return err
	}
	repeat := fmt.Sprintf("share %d of %d; make share SHARE=%[1]d repeats it", share, tiers.Shares)
	fmt.Fprintln(os.Stderr, "This is", repeat)
	err = errors.Join(runSteps(ctx, all, tiers.ShareSteps(all, share), flags), runTargets(ctx, share))
	if err != nil {
		return fmt.Errorf("%w\nThis was %s", err, repeat)
	}
	return nil
}

// runTargets runs the Make targets of a share, if it has any.
func runTargets(ctx context.Context, share int) error {
	args := tiers.MakeArgs(share)
	if args == nil {
		return nil
	}
	cmd := exec.CommandContext(ctx, "make", args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	}
	return nil
}

func chooseShare(ctx context.Context, which string) (int, error) {
	if which != "commit" {
		share, err := strconv.Atoi(which)
		if err != nil || share < 1 || share > tiers.Shares {
			return 0, fmt.Errorf("SHARE is %q, but must be a number from 1 to %d", which, tiers.Shares)
		}
		return share, nil
	}
	hash, err := exec.CommandContext(ctx, "git", "rev-parse", "HEAD").Output()
	if err != nil {
		return 0, fmt.Errorf("the commit chooses the share, but git rev-parse failed (%w); set SHARE to a number from 1 to %d", err, tiers.Shares)
	}
	return tiers.ShareOf(strings.TrimSpace(string(hash))), nil
}

// goCommand uses the go command that GO names, as the Makefile does.
func goCommand(ctx context.Context, args ...string) *exec.Cmd {
	program := os.Getenv("GO")
	if program == "" {
		program = "go"
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets it end the test binaries
	return cmd
}
