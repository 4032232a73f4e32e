// Package datadir holds what a broker needs for its data directory, with or without embedded
// PostgreSQL. Call [Lock] before using the directory, and size its caches by [MemoryBytes].
//
// It is for Queen's own packages, and may change in any release.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"queenmq/store/fileowner"
)

// ErrInUse means that another running process holds the data directory.
var ErrInUse = errors.New("data directory is in use")

// directoryLock is an flock on the lock file. The kernel releases it when the process dies.
type directoryLock struct{ f *os.File }

// Lock locks a data directory. It returns ErrInUse if another broker holds it. The lock lasts
// until release is called or the process exits.
func Lock(dataDir string) (release func() error, err error) {
	f, err := os.OpenFile(filepath.Join(dataDir, "lock"), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		defer f.Close()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock data directory %s: %w", dataDir, err)
		}
		by := make([]byte, 32)
		n, _ := f.ReadAt(by, 0)
		return nil, fmt.Errorf("%w: %s is held by process %s; stop that process first, or choose another --data-dir",
			ErrInUse, dataDir, strings.TrimSpace(string(by[:n])))
	}
	l := &directoryLock{f}
	if err := errors.Join(fileowner.Inherit(f.Name()), f.Truncate(0), l.writePID()); err != nil {
		return nil, errors.Join(fmt.Errorf("lock data directory: %w", err), l.release())
	}
	return l.release, nil
}

func (l *directoryLock) writePID() error {
	_, err := l.f.WriteAt(fmt.Appendf(nil, "%d\n", os.Getpid()), 0)
	return err
}

// release unlocks explicitly before it closes the file. A child between fork and exec shares the
// descriptor, and would keep the lock alive.
func (l *directoryLock) release() error {
	return errors.Join(syscall.Flock(int(l.f.Fd()), syscall.LOCK_UN), l.f.Close())
}

// Explain adds the fix to an error about an unusable data directory.
func Explain(dir string, err error) error {
	for _, e := range []error{fs.ErrPermission, syscall.EROFS, syscall.ENOTDIR} {
		if errors.Is(err, e) && !strings.Contains(err.Error(), "--data-dir") {
			return fmt.Errorf("%w; the data directory is %s: choose another with --data-dir, or run as its owner", err, dir)
		}
	}
	return err
}
