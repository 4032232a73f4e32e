package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// compareGolden compares with a golden file, or rewrites it.
func compareGolden(t *testing.T, file, got string) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	test, _, _ := strings.Cut(t.Name(), "/")
	fix := "run make test TAGS=long PKG=./store ARGS='-run " + test + " -update', and review the diff"
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v; %s", err, fix)
	}
	if got == string(want) {
		return
	}
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(want), "\n")
	same := 0
	for same < min(len(gotLines), len(wantLines)) && gotLines[same] == wantLines[same] {
		same++
	}
	t.Errorf("%s is out of date; %s. From line %d on it should be:\n%s", file, fix, same+1, strings.Join(gotLines[same:min(same+10, len(gotLines))], "\n"))
}
