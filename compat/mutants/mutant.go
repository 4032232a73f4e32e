package main

import (
	"fmt"
	"io/fs"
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

// change is one text replacement in a source file. The file is a path below the root of the repository,
// or the base name of an SQL function's file.
type change struct{ file, old, new string }

const functionsDir = "store/schema/functions"

func (c change) inFunction() bool { return filepath.Dir(c.file) == "." }

// sqlDirs hold the files that package store embeds.
var sqlDirs = []string{"store/schema/", "store/query/"}

func (c change) inSQL() bool {
	return c.inFunction() || slices.ContainsFunc(sqlDirs, func(dir string) bool { return strings.HasPrefix(c.file, dir) })
}

// path returns the path of the file below root.
func (c change) path(root string) (string, error) {
	if !c.inFunction() {
		return c.file, nil
	}
	paths, err := fs.Glob(os.DirFS(root), functionsDir+"/*/"+c.file)
	if err != nil || len(paths) != 1 {
		return "", fmt.Errorf("%s has %d files named %s", functionsDir, len(paths), c.file)
	}
	return paths[0], nil
}

// apply returns the text of each changed file, by its path below root.
func apply(root string, changes []change) (map[string]string, error) {
	text := make(map[string]string)
	for _, c := range changes {
		path, err := c.path(root)
		if err != nil {
			return nil, err
		}
		if text[path] == "" {
			b, err := os.ReadFile(filepath.Join(root, path))
			if err != nil {
				return nil, err
			}
			text[path] = string(b)
		}
		if !strings.Contains(text[path], c.old) {
			return nil, fmt.Errorf("%s has no %q any more", path, c.old)
		}
		text[path] = strings.ReplaceAll(text[path], c.old, c.new)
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
	if err != nil {
		return false, err
	}
	own = append(own, m.definedIn)
	for _, c := range m.changes {
		path, err := c.path(root)
		if err != nil {
			return false, err
		}
		own = append(own, path)
	}
	return slices.ContainsFunc(own, func(file string) bool { return slices.Contains(files, file) }), nil
}
