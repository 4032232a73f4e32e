package reader

import "syscall"

// spillFreeMin is the free space below which the disk tier gives its files up. PostgreSQL may be
// on the same disk, and the embedded server refuses writes at up to half of this.
const spillFreeMin = 512 << 20

// yieldSpace drops all files if the disk is nearly full, and reports whether it is. Only Run calls it.
func (s *disk) yieldSpace() bool {
	var fs syscall.Statfs_t
	low := syscall.Statfs(s.dir, &fs) == nil && fs.Blocks > 0 && fs.Bavail*uint64(fs.Bsize) < s.freeMin.Load()
	if low {
		s.dropAll()
	}
	return low
}
