package writeback

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestOnlyLargeChangedDataFilesAreWritten(t *testing.T) {
	dir, since := t.TempDir(), time.Now()
	file := func(name string, size int64, changed time.Duration) string {
		path := filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), os.Truncate(path, size), os.Chtimes(path, since, since.Add(changed)))
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	want := []string{file("base/5/16400", fileBytesMin, time.Minute), file("base/5/16400.1", fileBytesMin, time.Minute)}
	file("base/5/16401", 8192, time.Minute)
	file("base/5/16402", fileBytesMin, -time.Minute)
	file("base/pgsql_tmp/pgsql_tmp1.0", fileBytesMin, time.Minute)
	file("pg_wal/000000010000000000000001", fileBytesMin, time.Minute)
	if got := changedFiles(dir, since); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
