//go:build long

package upgrade

import (
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

//tier:gate
func TestReleasedCommandRunsOnCurrentPackages(t *testing.T) {
	forEachRelease(t, testReleasedCommandRunsOnCurrentPackages)
}

func testReleasedCommandRunsOnCurrentPackages(t *testing.T, r release) {
	source, err := r.source()
	check(t, err)
	// The command's own files replace the current ones. Package bench is part of the API, and may
	// import packages that the release does not have.
	replace := map[string]string{}
	for _, root := range []string{currentSource, source} {
		check(t, fs.WalkDir(os.DirFS(root), "cmd/queen", func(path string, entry fs.DirEntry, err error) error {
			_, notReleased := os.Stat(filepath.Join(source, filepath.Dir(path)))
			if err == nil && notReleased == nil && !entry.IsDir() && !strings.HasPrefix(path, "cmd/queen/bench/") {
				replace[path] = ""
				if root == source {
					replace[path] = filepath.Join(source, path)
				}
			}
			return err
		}))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	path := filepath.Join(t.TempDir(), "overlay.json")
	check(t, err, os.WriteFile(path, overlay, 0o600))
	n := start(t, func() (string, error) {
		binary := filepath.Join(workDir, "queen-rebuilt-"+r.name)
		_, err := run(t.Context(), currentSource, "go", "build", "-buildvcs=false", "-overlay", path, "-o", binary, "./cmd/queen")
		return binary, err
	}, broker.Config{})
	equal(t, "pushes", n.push(t, "orders", "a", "a"), "[queued duplicate]")
	equal(t, "ack", at(n.ack(t, at(n.pop(t, "orders", "workers"), 0), "completed"), "success"), "true")
	equal(t, "records over Kafka", n.consume(t, "orders", "%s"), `["a"]`)
}

//tier:gate
func TestReleasedGoAPIIsKept(t *testing.T) { forEachRelease(t, testReleasedGoAPIIsKept) }

func testReleasedGoAPIIsKept(t *testing.T, r release) {
	source, err := r.source()
	check(t, err)
	list, err := run(t.Context(), source, "go", "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	check(t, err)
	paths := slices.DeleteFunc(strings.Fields(list), func(path string) bool { return strings.Contains(path, "/internal/") })
	if len(paths) < 5 {
		t.Fatalf("the release has only the packages %v", paths)
	}
	for _, change := range breakingChanges(loadPackages(t, source, paths), loadPackages(t, currentSource, paths)) {
		t.Error(change)
	}
}

// loadPackages compiles packages of the module in dir and reads their export data.
func loadPackages(t *testing.T, dir string, paths []string) (packages []*types.Package) {
	t.Helper()
	list, err := run(t.Context(), dir, append([]string{"go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...)
	check(t, err)
	files := map[string]string{}
	for line := range strings.Lines(list) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	for _, path := range paths {
		p, err := compiled.Import(path)
		check(t, err)
		packages = append(packages, p)
	}
	return packages
}

//tier:gate
func TestBreakingChangesAreFound(t *testing.T) {
	t.Parallel()
	compile := func(source string) []*types.Package {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", "package p;"+source, 0)
		check(t, err)
		p, err := new(types.Config).Check("queenmq/p", fset, []*ast.File{file}, nil)
		check(t, err)
		return []*types.Package{p}
	}
	for _, c := range []struct {
		old, current string
		breaks       bool
	}{
		{`type T struct{A int}; func F(a []T) {}`, `type T = moved; type moved struct{A, B int}; func F(b []moved) {}`, false},
		{`type T struct{}; func (*T) M() {}`, `type T struct{e}; type e struct{}; func (e) M() {}`, false},
		{`type T struct{A e}; type e struct{B int}`, `type T struct{A moved}; type moved struct{B int}`, false},
		{`type T struct{A e}; type e struct{B int}`, `type T struct{A e}; type e struct{C int}`, true},
		{`type T struct{A int}`, `type T struct{e}; type e struct{A int}`, true},
		{`type T struct{A int}`, `type T = moved; type moved struct{B int}`, true},
		{`type T int; func (T) M() {}`, `type T = moved; type moved int`, true},
		{`type T int; func (T) M() {}`, `type T int; func (*T) M() {}`, true},
		{`type T int; type U int`, `type T int; type U = T`, true},
		{`type T struct{}`, `type T struct{b []byte}`, true},
		{`type T struct{A int "json:\"a\""}`, `type T struct{A int}`, true},
		{`type I interface{M()}`, `type I interface{M(); n()}`, true},
		{`func F([]int) {}`, `func F(...int) {}`, true},
		{`const C = 1`, `var C = 1`, true},
		{`var V error`, ``, true},
	} {
		if got := breakingChanges(compile(c.old), compile(c.current)); (len(got) > 0) != c.breaks {
			t.Errorf("%s -> %s: found %q", c.old, c.current, got)
		}
	}
}
