package cmd_test

import (
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// make lint compiles the files that its build tags select on Linux, and make build-macos compiles the
// packages for macOS without their tests.
func TestEveryGoFileIsCompiledByACheck(t *testing.T) {
	t.Parallel()
	config, err := os.ReadFile("../.golangci.yml")
	if err != nil {
		t.Fatal(err)
	}
	tags := regexp.MustCompile(`build-tags: \[(.*)\]`).FindSubmatch(config)
	if tags == nil {
		t.Fatal(".golangci.yml has no list of build tags")
	}
	linted, macOS := build.Default, build.Default
	linted.GOOS, linted.BuildTags = "linux", strings.Split(string(tags[1]), ", ")
	macOS.GOOS = "darwin"
	for _, path := range goFiles(t) {
		compiled, err := linted.MatchFile(filepath.Split(path))
		if err == nil && !compiled && !strings.HasSuffix(path, "_test.go") {
			compiled, err = macOS.MatchFile(filepath.Split(path))
		}
		if err != nil {
			t.Fatal(err)
		}
		if !compiled {
			t.Errorf("make lint does not compile %s: add its build tag to .golangci.yml", path)
		}
	}
}

// goFiles lists the Go files of the repository, whatever their module and build tags.
func goFiles(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == ".." {
			return err
		}
		if d.IsDir() && (path == "../bin" || d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".")) {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ".go" {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}
