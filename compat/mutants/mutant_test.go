package main

import "testing"

const root = "../.."

// Each mutant's code and test still exist. This check is fast, whereas the mutants themselves are slow
// and seldom run.
func TestMutantsFit(t *testing.T) {
	t.Parallel()
	if _, err := apply(root, functionsFromDisk); err != nil {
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

func TestAMutantDependsOnItsCodeTestAndDefinition(t *testing.T) {
	t.Parallel()
	m := mutant{pkg: "./compat/mutants", test: "TestMutantsFit/subtest", changes: []change{{file: appendSQL}}}
	for file, want := range map[string]bool{functionsDir + "/log/" + appendSQL: true, "compat/mutants/mutant_test.go": true, "compat/mutants/main.go": false} {
		if got, err := m.dependsOn(root, []string{"README.md", file}); err != nil || got != want {
			t.Errorf("%s: %t, %v; want %t", file, got, err, want)
		}
	}
	if got, err := mutants[0].dependsOn(root, []string{"compat/mutants/access.go"}); err != nil || !got {
		t.Errorf("%q does not depend on the file that defines it: %v", mutants[0].name, err)
	}
}
