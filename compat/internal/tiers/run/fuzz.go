package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sync/errgroup"

	"queenmq/compat/internal/tiers"
)

// fuzz builds each package's test binary once, and runs one target per CPU.
func fuzz(ctx context.Context, targets []tiers.Test, fuzzTime string) error {
	dir, err := os.MkdirTemp("", "queen-fuzz-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cache, err := goCommand(ctx, "env", "GOCACHE").Output()
	if err != nil {
		return fmt.Errorf("go env GOCACHE: %w", err)
	}
	var running errgroup.Group
	running.SetLimit(runtime.NumCPU())
	for _, t := range targets {
		binary := filepath.Join(dir, strings.ReplaceAll(t.Package, "/", "-"))
		if _, err := os.Stat(binary); err != nil {
			out, err := goCommand(ctx, "test", "-vet=off", "-c", "-fuzz=.", "-o", binary, "./"+t.Package).CombinedOutput()
			if err != nil {
				_ = running.Wait()
				return fmt.Errorf("build the fuzz targets of %s: %w\n%s", t.Package, err, out)
			}
		}
		running.Go(func() error {
			corpus := filepath.Join(strings.TrimSpace(string(cache)), "fuzz", "queenmq", t.Package) // that of go test
			cmd := exec.CommandContext(ctx, binary, "-test.run=^$", "-test.fuzz=^"+t.Name+"$", "-test.fuzztime="+fuzzTime,
				"-test.parallel=1", "-test.fuzzcachedir="+corpus)
			cmd.Dir = t.Package
			if out, err := cmd.CombinedOutput(); err != nil {
				fmt.Printf("FAIL\t%s %s\n%s", t.Package, t.Name, out)
				return fmt.Errorf("%s in %s: %w", t.Name, t.Package, err)
			}
			fmt.Printf("ok  \t%s %s\n", t.Package, t.Name)
			return nil
		})
	}
	return running.Wait()
}
