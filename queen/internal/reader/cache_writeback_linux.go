package reader

import "golang.org/x/sys/unix"

// write waits until the disk has the range. It ignores errors, as the kernel's own writeback does.
func (r dirtyRange) write() {
	r.file.mu.RLock()
	defer r.file.mu.RUnlock()
	if r.file.f != nil {
		_ = unix.SyncFileRange(int(r.file.f.Fd()), r.at, writebackBytes, unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
	}
}
