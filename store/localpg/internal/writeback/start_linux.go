package writeback

import (
	"os"

	"golang.org/x/sys/unix"
)

// start begins to write a file's dirty pages. It must not wait for them, as fsync would: the kernel may report
// a write error only to the first process that does, and that must be PostgreSQL.
func start(path string) {
	if f, err := os.Open(path); err == nil {
		_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
		f.Close()
	}
}
