//go:build !linux

package diskguard

import (
	"crypto/rand"
	"io"
	"os"
)

// allocate reserves n bytes of disk space for a file. It writes random bytes, because the file
// system might compress zeros.
func allocate(f *os.File, n int64) error {
	_, err := io.CopyN(f, rand.Reader, n)
	return err
}
