package store_test

import (
	"archive/zip"
	"bytes"
	"io/fs"
	osexec "os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// installReleasedFunctions installs the numbered functions of releases 0.1.0 to 0.5.0, so that a test can act as an
// older broker. It reads them from the git history, so the test must be in the gate.
func installReleasedFunctions(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	archive, err := osexec.CommandContext(t.Context(), "git", "archive", "--format=zip", "30396cdd9910f3e584b974646dbec32e666c04bb", "schema/functions").Output()
	if err != nil {
		t.Fatalf("read release 0.5.0; in a shallow clone, run git fetch --unshallow: %v", err)
	}
	tree, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	paths, _ := fs.Glob(tree, "schema/functions/*/*_[0-9].sql")
	slices.SortFunc(paths, func(a, b string) int { return strings.Compare(path.Base(a), path.Base(b)) })
	for _, p := range paths {
		text, err := fs.ReadFile(tree, p)
		if err != nil {
			t.Fatal(err)
		}
		exec(t, pool, "SET LOCAL check_function_bodies = off; "+string(text)) // some use a type that was dropped since
	}
}
