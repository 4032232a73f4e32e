package main

import (
	"context"
	"encoding/json"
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
	root string

	mu       sync.Mutex
	controls map[control]func() error // guarded by mu
}

// control identifies a run of a test without a bug. Mutants with the same test share it.
type control struct {
	pkg, test, workload string
	fromDisk            bool
}

// unrelatedFailure matches failures that say nothing about the test: SQL that no longer parses or
// names something that is gone, and a PostgreSQL that did not start.
var unrelatedFailure = regexp.MustCompile(`SQLSTATE (42601|42703|42883|42P01)|start PostgreSQL: `)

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

// control runs the mutant's test in the same way, but without the bug.
func (r *runner) control(ctx context.Context, m mutant) error {
	key := control{m.pkg, m.test, m.workload, m.readsFunctionsFromDisk()}
	r.mu.Lock()
	if r.controls[key] == nil {
		r.controls[key] = sync.OnceValue(func() error {
			if out, err := r.test(ctx, m, nil); err != nil {
				return fmt.Errorf("%s fails without the bug: %w\n%s", m.test, err, out)
			}
			return nil
		})
	}
	run := r.controls[key]
	r.mu.Unlock()
	return run()
}

// functionsFromDisk makes package store read its SQL functions from the directory MUTANT_STORE. All
// mutants of those functions then share one compilation.
var functionsFromDisk = []change{
	{"store/sql_files.go", "\t\"path\"\n", "\t\"os\"\n\t\"path\"\n"},
	{
		"store/sql_files.go", "//go:embed schema/functions/*/*_[0-9]*.sql\nvar functionFiles embed.FS",
		`var functionFiles = os.DirFS(os.Getenv("MUTANT_STORE"))`,
	},
}

func (m mutant) needsBinary() bool { return strings.HasPrefix(m.pkg, "./compat/") }

func (m mutant) readsFunctionsFromDisk() bool {
	return !m.needsBinary() && !slices.ContainsFunc(m.changes, func(c change) bool { return !c.inFunction() })
}

// test runs the mutant's test with the given changes, and returns its output.
func (r *runner) test(ctx context.Context, m mutant, changes []change) (string, error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	env := []string{"CHAOS_ONLY=" + m.workload}
	if m.readsFunctionsFromDisk() {
		if err := r.copyFunctions(dir, changes); err != nil {
			return "", err
		}
		env, changes = append(env, "MUTANT_STORE="+filepath.Join(dir, "store")), functionsFromDisk
	}
	overlay, err := r.writeOverlay(dir, changes)
	if err != nil {
		return "", err
	}
	if m.needsBinary() {
		binary := filepath.Join(dir, "queen")
		if out, err := r.run(ctx, nil, "go", "build", "-buildvcs=false", "-ldflags=-s", "-overlay", overlay, "-o", binary, "./cmd/queen"); err != nil {
			return out, err
		}
		env = append(env, "QUEEN_BINARY="+binary)
	}
	return r.run(ctx, env, "go", "test", "-count=1", "-vet=off", "-tags", "long", "-failfast", "-overlay", overlay, "-run", m.test, m.pkg)
}

// copyFunctions copies the SQL functions to dir and changes them there.
func (r *runner) copyFunctions(dir string, changes []change) error {
	if err := os.CopyFS(filepath.Join(dir, functionsDir), os.DirFS(filepath.Join(r.root, functionsDir))); err != nil {
		return err
	}
	files, err := apply(r.root, changes)
	for file, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	return err
}

// writeOverlay writes the changed files to dir, and returns the path of the list that go -overlay reads.
func (r *runner) writeOverlay(dir string, changes []change) (string, error) {
	files, err := apply(r.root, changes)
	if err != nil {
		return "", err
	}
	overlay := struct{ Replace map[string]string }{make(map[string]string)}
	for file, text := range files {
		path := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(r.root, file)] = path
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}

// commandTimeout is longer than a build and the timeout of go test, which shows where a test hangs.
const commandTimeout = 20 * time.Minute

func (r *runner) run(ctx context.Context, env []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = r.root, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
