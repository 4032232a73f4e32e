// Package fileowner keeps a command that runs as root from locking the service user out of its
// directories. Call [Inherit] for each file or directory that it creates there.
//
// It is for Queen's own packages, and may change in any release.
package fileowner

import (
	"os"
	"path/filepath"
	"syscall"
)

// Inherit gives a file that root owns the owner and group of its directory. It does nothing unless
// the process runs as root, and it follows no links.
func Inherit(path string) error { return Match(path, filepath.Dir(path)) }

// Match is Inherit with the owner of another directory or file.
func Match(path, dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	var want, have syscall.Stat_t
	err := syscall.Stat(dir, &want)
	if err == nil {
		err = syscall.Lstat(path, &have)
	}
	hardLink := have.Mode&syscall.S_IFMT != syscall.S_IFDIR && have.Nlink > 1
	if err == nil && want.Uid != 0 && have.Uid == 0 && !hardLink {
		err = syscall.Lchown(path, int(want.Uid), int(want.Gid))
	}
	if err == nil || os.IsPermission(err) { // a container or a network file system can deny root this right
		return nil
	}
	return &os.PathError{Op: "change the owner of", Path: path, Err: err}
}
