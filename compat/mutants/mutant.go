package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// mutant is a deliberate bug, with the test that must catch it.
type mutant struct {
	name    string
	changes []change
	pkg     string
	test    string // a pattern for go test -run
	// workload restricts the fault test to one workload; empty runs all. The bug could stall the other
	// workloads, which would end the run before its checks.
	workload string
	// says lists the messages of which the failure must have one. If it is empty, any failure counts.
	says []string

	definedIn string // set by register
}

// mutants lists all bugs. The file of each feature registers its own in an init function.
var mutants []mutant

func register(more ...mutant) {
	_, file, _, _ := runtime.Caller(1)
	for _, m := range more {
		m.definedIn = "compat/mutants/" + filepath.Base(file)
		mutants = append(mutants, m)
	}
}

// change is one text replacement in a source file.
type change struct{ file, old, new string }

// apply returns the text of each changed file, by its path below root.
func apply(root string, changes []change) (map[string]string, error) {
	text := make(map[string]string)
	for _, c := range changes {
		if text[c.file] == "" {
			b, err := os.ReadFile(filepath.Join(root, c.file))
			if err != nil {
				return nil, err
			}
			text[c.file] = string(b)
		}
		if !strings.Contains(text[c.file], c.old) {
			return nil, fmt.Errorf("%s has no %q any more", c.file, c.old)
		}
		text[c.file] = strings.ReplaceAll(text[c.file], c.old, c.new)
	}
	return text, nil
}

// testFiles returns the files that declare the mutant's tests, by their path below root.
func (m mutant) testFiles(root string) ([]string, error) {
	topLevel, _, _ := strings.Cut(m.test, "/")
	selects, err := regexp.Compile(topLevel)
	if err != nil {
		return nil, err
	}
	paths, err := filepath.Glob(filepath.Join(root, m.pkg, "*_test.go"))
	if err != nil {
		return nil, err
	}
	var files []string
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(testNames(string(source)), selects.MatchString) {
			files = append(files, filepath.Join(m.pkg, filepath.Base(path)))
		}
	}
	if files == nil {
		return nil, fmt.Errorf("no test in %s matches %q", m.pkg, m.test)
	}
	return files, nil
}

func testNames(source string) (names []string) {
	for _, declaration := range strings.Split(source, "\nfunc Test")[1:] {
		name, _, _ := strings.Cut(declaration, "(")
		names = append(names, "Test"+name)
	}
	return names
}

// dependsOn reports whether one of the files has the mutant's code, its test or its definition.
func (m mutant) dependsOn(root string, files []string) (bool, error) {
	own, err := m.testFiles(root)
	own = append(own, m.definedIn)
	for _, c := range m.changes {
		own = append(own, c.file)
	}
	return slices.ContainsFunc(own, func(file string) bool { return slices.Contains(files, file) }), err
}
