package storetest

import (
	"flag"
	"syscall"
)

// diskDir is short enough for the path of a socket, which TMPDIR may not be.
const diskDir = "/tmp"

// scratchDir returns the parent directory of test servers. It prefers a memory file
// system with enough space: creating a schema syncs every index file, which
// dominates the time of most tests, and no test cuts the power.
func scratchDir() string {
	const memory, freeBytesMin = "/dev/shm", 6 << 30
	var fs syscall.Statfs_t
	if syscall.Statfs(memory, &fs) == nil && fs.Bavail*uint64(fs.Bsize) >= freeBytesMin && !benchmarking() {
		return memory
	}
	return diskDir
}

// benchmarking reports whether benchmarks were requested. They need a real disk.
func benchmarking() bool {
	f := flag.Lookup("test.bench")
	return f != nil && f.Value.String() != ""
}
