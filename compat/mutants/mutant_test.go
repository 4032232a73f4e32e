package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/internal/tiers"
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

// The gate gives up no mutant: it always runs the test that catches each.
func TestTheGateRunsTheTestOfEveryMutant(t *testing.T) {
	t.Parallel()
	tests, err := tiers.Load(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		topLevel, _, _ := strings.Cut(m.test, "/")
		selects := regexp.MustCompile(topLevel)
		for _, test := range tests {
			isFaultTest := test.Name == "TestAllFeaturesUnderFaults" // make faults
			if "./"+test.Package == m.pkg && test.Tier > tiers.Gate && !isFaultTest && selects.MatchString(test.Name) {
				t.Errorf("%s: add //tier:gate to %s, or name a test that the gate always runs", m.name, test.Name)
			}
		}
	}
}
