package main

import (
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const root = "../.."

// Each mutant's code and test still exist. This check is fast, whereas the mutants themselves are slow
// and seldom run.
func TestMutantsFit(t *testing.T) {
	t.Parallel()
	if _, err := apply(root, sqlFromDisk); err != nil {
		t.Error(err)
	}
	for _, m := range mutants {
		if _, err := apply(root, m.changes); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
		if _, err := m.testFiles(root); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}

// A mutant has no effect in a function that a later migration replaces.
func TestMutantsChangeTheLatestDefinitionOfAFunction(t *testing.T) {
	t.Parallel()
	files, err := fs.Glob(os.DirFS(root), "store/schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	definition := regexp.MustCompile(`(?s)CREATE (?:OR REPLACE )?FUNCTION (\w+)\(.*?\$\$.*?\$\$`)
	defined, latest := map[string][][]string{}, map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		defined[file] = definition.FindAllStringSubmatch(string(text), -1)
		for _, d := range defined[file] {
			latest[d[1]] = file
		}
	}
	for _, m := range mutants {
		for _, c := range m.changes {
			for _, d := range defined[c.file] {
				if strings.Contains(d[0], c.old) && latest[d[1]] != c.file {
					t.Errorf("%s: %s replaces %s", m.name, latest[d[1]], d[1])
				}
			}
		}
	}
}

func TestAMutantDependsOnItsCodeTestAndDefinition(t *testing.T) {
	t.Parallel()
	m := mutant{pkg: "./compat/mutants", test: "TestMutantsFit/subtest", changes: []change{{file: appendSQL}}}
	for file, want := range map[string]bool{functionsDir + "/log/" + appendSQL: true, "compat/mutants/mutant_test.go": true, "compat/mutants/main.go": false} {
		if got, err := m.dependsOn(root, []string{"README.md", file}); err != nil || got != want {
			t.Errorf("%s: %t, %v; want %t", file, got, err, want)
		}
	}
	if got, err := mutants[0].dependsOn(root, []string{"compat/mutants/accepted_options.go"}); err != nil || !got {
		t.Errorf("%q does not depend on the file that defines it: %v", mutants[0].name, err)
	}
}

// A known bug should fail the commit that brings it back, not the release.
func TestTheGateRunsTheTestOfEveryMutant(t *testing.T) {
	t.Parallel()
	gate := build.Default
	gate.GOOS, gate.BuildTags = "linux", []string{"long"}
	for _, m := range mutants {
		files, _ := m.testFiles(root) // TestMutantsFit reports the error
		for _, file := range files {
			if compiled, err := gate.MatchFile(filepath.Split(filepath.Join(root, file))); err != nil || !compiled {
				t.Errorf("%s: the gate does not run %s (%v); give it the tag long, or name another test", m.name, file, err)
			}
		}
	}
}
