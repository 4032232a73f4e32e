package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const testProgram = "mutant.test"

// sqlFromDisk makes package store read its migrations, functions and queries from the directory MUTANT_STORE.
// Their mutants then need no compilation.
var sqlFromDisk = []change{
	{"store/sql_files.go", "\t\"embed\"\n", "\t\"os\"\n"},
	{
		"store/sql_files.go", "//go:embed schema/*.sql\nvar migrationFiles embed.FS",
		`var migrationFiles = os.DirFS(os.Getenv("MUTANT_STORE"))`,
	},
	{
		"store/sql_files.go", "//go:embed schema/functions/*/*.sql\nvar functionFiles embed.FS",
		`var functionFiles = migrationFiles`,
	},
	{"store/query.go", "\t\"embed\"\n", ""},
	{"store/query.go", "//go:embed query/*.sql\nvar queryFiles embed.FS", `var queryFiles = migrationFiles`},
}

func (m mutant) needsBinary() bool { return strings.HasPrefix(m.pkg, "./compat/") }

// build returns a directory with the programs that the mutant's test needs. That is dir if a change has to
// be compiled. All other runs of a package share one build.
func (r *runner) build(ctx context.Context, dir string, m mutant, changes []change) (string, error) {
	if compiled := slices.DeleteFunc(slices.Clone(changes), change.inSQL); len(compiled) > 0 {
		return dir, r.compile(ctx, dir, dir, m, compiled)
	}
	shared := filepath.Join(r.scratch, strings.ReplaceAll(m.pkg, "/", "-"))
	return shared, r.once(shared, func() error {
		r.sharedBuild.Lock()
		defer r.sharedBuild.Unlock()
		return r.compile(ctx, dir, shared, m, nil)
	})
}

// compile writes the changed sources to dir, and the programs to target.
func (r *runner) compile(ctx context.Context, dir, target string, m mutant, changes []change) error {
	overlay, err := r.writeOverlay(dir, slices.Concat(changes, sqlFromDisk))
	if err != nil {
		return err
	}
	// Compiling takes longer than the tests, so the module's own packages are not optimized.
	flags := []string{"-gcflags=queenmq/...=-N -l -dwarf=false", "-ldflags=-s", "-buildvcs=false", "-overlay", overlay}
	goTool := func(program, pkg string, command ...string) error {
		out, err := run(ctx, r.root, nil, "go", slices.Concat(command, flags, []string{"-o", filepath.Join(target, program), pkg})...)
		if err != nil {
			return fmt.Errorf("compile %s: %w\n%s", pkg, err, out)
		}
		return nil
	}
	if m.needsBinary() {
		if err := goTool("queen", "./cmd/queen", "build"); err != nil {
			return err
		}
	}
	return goTool(testProgram, m.pkg, "test", "-c", "-vet=off", "-tags", "long,release")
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
