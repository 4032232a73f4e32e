package broker

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"syscall"

	"queenmq/store/objects"
)

// A file store leaves the database an eighth of a shared disk, within these limits. That is about
// twice the reserve at which writes are refused.
const (
	databaseShareMin = 112 << 20
	databaseShareMax = 512 << 20
)

// shareDisk keeps a file store from taking the last space of the embedded database in dataDir.
// Records then go to the database, which refuses them in time. Other stores are returned unchanged.
func shareDisk(store objects.Store, dataDir string) objects.Store {
	if dir, ok := store.(objects.Directory); ok && dataDir != "" {
		return &sharedDisk{Directory: dir, dataDir: dataDir}
	}
	return store
}

type sharedDisk struct {
	objects.Directory
	dataDir string
	mu      sync.Mutex // held from measuring the space until it is reserved
}

// ReadsFrom lets package store read the files without a copy.
func (s *sharedDisk) ReadsFrom() objects.Directory { return s.Directory }

func (s *sharedDisk) Create(ctx context.Context, name string, reserve int64) (objects.File, error) {
	var files, database syscall.Stat_t
	if syscall.Stat(string(s.Directory), &files) == nil && syscall.Stat(filepath.Join(s.dataDir, "pg"), &database) == nil && files.Dev == database.Dev {
		s.mu.Lock()
		defer s.mu.Unlock()
		var disk syscall.Statfs_t
		err := syscall.Statfs(string(s.Directory), &disk)
		free, size := int64(disk.Bavail*uint64(disk.Bsize)), int64(disk.Blocks*uint64(disk.Bsize))
		if err == nil && size > 0 && free-reserve < min(max(size/8, databaseShareMin), databaseShareMax) {
			return nil, fmt.Errorf("%w: the last %d MiB of the disk of %s are kept for embedded PostgreSQL", syscall.ENOSPC, free>>20, s.Directory)
		}
	}
	return s.Directory.Create(ctx, name, reserve)
}
