package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestFailedBackupLeavesNoFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := createFile(filepath.Join(dir, "backup"), func(w io.Writer) error {
		_, _ = io.WriteString(w, "the first half")
		return syscall.ENOSPC
	})
	if left, _ := os.ReadDir(dir); !errors.Is(err, syscall.ENOSPC) || len(left) != 0 {
		t.Errorf("got %v and the files %v", err, left)
	}
}

func TestObjectsClosedDuringTheBackupAreCopied(t *testing.T) {
	t.Parallel()
	used := []string{"t"}
	needed := neededObjects(
		[]objectRow{{"closed before", true, nil}, {"closed during", false, used}, {"deleted during", false, used}},
		[]objectRow{{"closed before", true, nil}, {"closed during", true, nil}, {"new and closed", true, nil}, {"new", false, used}},
	)
	if _, stale := needed["closed before"]; stale || len(needed) != 4 || needed["deleted during"].Topics == nil {
		t.Errorf("needed: %v", needed)
	}
}
