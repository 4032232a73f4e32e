package diskguard

import (
	"crypto/rand"
	"io"
	"os"
	"syscall"
)

// allocate reserves n bytes of disk space for a file.
func allocate(f *os.File, n int64) error {
	err := syscall.Fallocate(int(f.Fd()), 0, 0, n)
	if err != nil {
		_, err = io.CopyN(f, rand.Reader, n)
	}
	return err
}
