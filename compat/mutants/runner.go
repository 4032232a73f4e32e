package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// runner runs tests on changed code, without modifying the source tree.
type runner struct {
	root    string
	scratch string   // a temporary directory
	results sync.Map // see once

	sharedBuild sync.Mutex // builds side by side would each compile their common dependencies
}

// control identifies a run of a test without a bug. Mutants with the same test share it.
type control struct{ pkg, test, workload string }

// unrelatedFailure matches failures that say nothing about the test: SQL that no longer parses or
// names something that is gone, and a PostgreSQL that did not start or lacks disk space or memory.
var unrelatedFailure = regexp.MustCompile(`SQLSTATE (42601|42703|42883|42P01|53100|53200)|start PostgreSQL: `)

// check returns an error unless the mutant's test passes without the bug and fails with it.
func (r *runner) check(ctx context.Context, m mutant) error {
	if err := r.control(ctx, m); err != nil {
		return err
	}
	out, err := r.test(ctx, m, m.changes)
	expected := len(m.says) == 0 || slices.ContainsFunc(m.says, func(s string) bool { return strings.Contains(out, s) })
	switch {
	case err == nil:
		return fmt.Errorf("%s passes with the bug", m.test)
	case !strings.Contains(out, "--- FAIL") || !expected || unrelatedFailure.MatchString(out):
		return fmt.Errorf("%s fails, but not because of the bug: %w\n%s", m.test, err, out)
	}
	return nil
}

// control runs the mutant's test without the bug.
func (r *runner) control(ctx context.Context, m mutant) error {
	return r.once(control{m.pkg, m.test, m.workload}, func() error {
		if out, err := r.test(ctx, m, nil); err != nil {
			return fmt.Errorf("%s fails without the bug: %w\n%s", m.test, err, out)
		}
		return nil
	})
}

// once calls f the first time it sees key. Later callers wait for that result.
func (r *runner) once(key any, f func() error) error {
	first, _ := r.results.LoadOrStore(key, sync.OnceValue(f))
	return first.(func() error)()
}

// test runs the mutant's test with the given changes, and returns its output.
func (r *runner) test(ctx context.Context, m mutant, changes []change) (string, error) {
	dir, err := os.MkdirTemp(r.scratch, "run")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	programs, err := r.build(ctx, dir, m, changes)
	if err != nil {
		return "", err
	}
	env, store := os.Environ(), filepath.Join(r.root, "store")
	if len(changes) > 0 {
		// A run with a bug starts its own server. The shared one has a template without the bug, and a bug
		// could fail other tests there, for example by taking all connections.
		env = slices.DeleteFunc(env, func(v string) bool { return strings.HasPrefix(v, "QUEEN_TEST_SERVER=") })
		store = filepath.Join(dir, "store")
		if err := r.copySQL(dir, changes); err != nil {
			return "", err
		}
	}
	// A model test only has to fail, and need not search for the shortest failing sequence.
	env = append(env, "RAPID_SHRINKTIME=0s", "CHAOS_ONLY="+m.workload, "MUTANT_STORE="+store)
	if m.needsBinary() {
		env = append(env, "QUEEN_BINARY="+filepath.Join(programs, "queen"))
	}
	return run(ctx, filepath.Join(r.root, m.pkg), env, filepath.Join(programs, testProgram),
		"-test.failfast", "-test.paniconexit0", "-test.timeout=10m", "-test.run", m.test)
}

// copySQL copies the SQL files of package store to dir and changes them there.
func (r *runner) copySQL(dir string, changes []change) error {
	for _, tree := range sqlDirs {
		if err := os.CopyFS(filepath.Join(dir, tree), os.DirFS(filepath.Join(r.root, tree))); err != nil {
			return err
		}
	}
	files, err := apply(r.root, changes)
	for file, text := range files {
		if (change{file: file}).inSQL() {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
		}
	}
	return err
}

// commandTimeout is longer than a test's own timeout, which shows where a test hangs.
const commandTimeout = 20 * time.Minute

// run returns the output of a program. If env is nil, it inherits the environment.
func run(ctx context.Context, dir string, env []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = dir, env
	cmd.WaitDelay = time.Minute // a process that a test left behind may hold the output open
	out, err := cmd.CombinedOutput()
	return string(out), err
}
