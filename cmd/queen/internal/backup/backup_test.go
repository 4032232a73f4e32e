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

func TestOnlyALaterStateOfAFileCoversItsCopy(t *testing.T) {
	t.Parallel()
	for object, want := range map[string]bool{"ab\x00\x00": true, "ab": true, "abcde": true, "a\x00\x00\x00": false, "a": false, "xb": false} {
		if got := covers([]byte(object), []byte("ab\x00\x00")); got != want {
			t.Errorf("%q: got %t", object, got)
		}
	}
}
