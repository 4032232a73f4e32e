//go:build !linux

package diskguard

import (
	"crypto/rand"
	"io"
	"os"
)

// allocate gives a file n bytes of the disk. Zeros might be compressed.
func allocate(f *os.File, n int64) error {
	_, err := io.CopyN(f, rand.Reader, n)
	return err
}
