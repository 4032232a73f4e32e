// Package tiers decides when each test runs. docs/contributing/README.md describes the tiers, and the command in
// the directory run runs them.
//
// A test's tier follows from the build tag of its file and from its package, unless its comment has a directive:
//
//	//tier:gate      every gate runs it, but make test does not
//	//tier:rotating  make check and one share of the gate run it
//	//tier:target    a Make target of its own runs it
//	//tier:norace    in addition to a tier: it has one goroutine, and is too slow for the race detector
package tiers

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Tier says when a test runs. Each tier up to Rotating includes those before it.
type Tier int

// The tiers.
const (
	Quick Tier = iota
	Gate
	Rotating
	Target
)

var directives = map[string]Tier{"gate": Gate, "rotating": Rotating, "target": Target}

// checkTags are the build tags of the tests that make check runs.
const checkTags = "long,external"

// Test is a test, example or fuzz target.
type Test struct {
	Package string // a directory below the root of the repository
	Name    string
	Tier    Tier

	noRace bool
	build  constraint.Expr // nil if its file has no constraint
}

// CompiledWith reports whether the build tags, which are separated by commas, select the test's file on Linux.
func (t Test) CompiledWith(tags string) bool {
	return t.build == nil || t.build.Eval(func(tag string) bool { return tag == "linux" || slices.Contains(strings.Split(tags, ","), tag) })
}

// Load finds the tests of the repository. Those of a nested module have the tier Target.
func Load(root fs.FS) (tests []Test, err error) {
	var modules []string
	err = fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || file == ".":
			return err
		case d.IsDir() && (file == "bin" || d.Name() == "testdata" || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case d.Name() == "go.mod" && file != "go.mod":
			modules = append(modules, path.Dir(file)+"/...")
		case strings.HasSuffix(file, "_test.go"):
			found, err := testsIn(root, file)
			tests = append(tests, found...)
			return err
		}
		return nil
	})
	for i := range tests {
		if Matches(modules, tests[i].Package) {
			tests[i].Tier = Target
		}
	}
	return tests, err
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)

func testsIn(root fs.FS, file string) (tests []Test, _ error) {
	source, err := fs.ReadFile(root, file)
	if err != nil {
		return nil, err
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	inFile, err := defaultsOf(file, syntax)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	unused := strings.Count(string(source), "\n//tier:")
	for _, declaration := range syntax.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || f.Recv != nil || !testName.MatchString(f.Name.Name) || f.Name.Name == "TestMain" {
			continue
		}
		t := inFile
		t.Name = f.Name.Name
		used, err := t.applyDirectives(f.Doc)
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %w", file, t.Name, err)
		}
		tests, unused = append(tests, t), unused-used
	}
	if unused > 0 {
		return nil, errors.New(file + ": a //tier: directive must be in the comment of a test")
	}
	return tests, nil
}

// defaultsOf returns what the tests of a file have in common.
func defaultsOf(file string, syntax *ast.File) (t Test, err error) {
	t.Package = path.Dir(file)
	for _, group := range syntax.Comments {
		for _, c := range group.List {
			if c.Pos() < syntax.Package && constraint.IsGoBuild(c.Text) {
				t.build, err = constraint.Parse(c.Text)
			}
		}
	}
	switch {
	case t.CompiledWith("") && Matches(gatePackages, t.Package):
		t.Tier = Gate
	case t.CompiledWith(""):
		t.Tier = Quick
	case t.CompiledWith(checkTags):
		t.Tier = Rotating
	default:
		t.Tier = Target
	}
	return t, err
}

func (t *Test) applyDirectives(doc *ast.CommentGroup) (used int, _ error) {
	if doc == nil {
		return 0, nil
	}
	for _, c := range doc.List {
		word, ok := strings.CutPrefix(c.Text, "//tier:")
		if !ok {
			continue
		}
		used++
		tier, isTier := directives[word]
		switch {
		case word == "norace":
			t.noRace = true
		case !isTier:
			return used, fmt.Errorf("%s is unknown: use gate, rotating, target or norace", c.Text)
		case !t.CompiledWith(checkTags):
			return used, fmt.Errorf("%s has no effect: make check compiles only the tags %s", c.Text, checkTags)
		default:
			t.Tier = tier
		}
	}
	return used, nil
}

// Matches reports whether one of the patterns, such as "store" or "./store/...", selects a package.
func Matches(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		dir, below := strings.CutSuffix(path.Clean(pattern), "...")
		return pkg == path.Clean(dir) || below && strings.HasPrefix(pkg, dir)
	})
}
