package store

import (
	"os"
	"strings"
	"testing"
)

// releasedChecksums returns the checksum of each released migration, by its name.
func releasedChecksums(t *testing.T) map[string]string {
	t.Helper()
	list, err := os.ReadFile("testdata/released.sha256")
	if err != nil || len(list) == 0 {
		t.Fatalf("the list has %d bytes: %v", len(list), err)
	}
	sums := map[string]string{}
	for line := range strings.Lines(string(list)) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
		sums[strings.TrimSuffix(file, ".sql")] = sum
	}
	return sums
}

// Installations store these checksums and refuse a binary whose text differs. Each release appends its
// new migrations to the list, in the format of sha256sum and without their directories.
func TestReleasedMigrationsAreUnchanged(t *testing.T) {
	t.Parallel()
	shipped, err := readFiles(migrationFiles, migrationPattern)
	if err != nil {
		t.Fatal(err)
	}
	missing := releasedChecksums(t)
	for _, f := range shipped {
		if sum, released := missing[f.name]; released && f.checksum() != sum {
			t.Errorf("%s is released and must not change: add a migration", f.name)
		}
		delete(missing, f.name)
	}
	for name := range missing {
		t.Errorf("%s is released and must stay", name)
	}
}
