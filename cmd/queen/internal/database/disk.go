package database

import (
	"fmt"
	"math"
	"path/filepath"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
)

// Disk describes a file system.
type Disk struct {
	FreeBytes int64 // available to users other than root
	SizeBytes int64
}

// DiskOf returns the file system of the embedded database in a data directory.
func DiskOf(dataDir string) (Disk, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(filepath.Join(dataDir, "pg"), &s); err != nil {
		return Disk{}, fmt.Errorf("read the free space in %s: %w", dataDir, err)
	}
	block := uint64(s.Bsize)
	return Disk{FreeBytes: int64(s.Bavail * block), SizeBytes: int64(s.Blocks * block)}, nil
}

// RegisterMetrics exports the disk space of embedded PostgreSQL.
func (db *Server) RegisterMetrics(r prometheus.Registerer) {
	gauge := func(name, help string, value func(Disk) int64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			disk, err := DiskOf(db.dir)
			if err != nil {
				return math.NaN()
			}
			return float64(value(disk))
		}))
	}
	gauge("queen_disk_free_bytes", "Free space on the file system of embedded PostgreSQL.", func(d Disk) int64 { return d.FreeBytes })
	gauge("queen_disk_size_bytes", "Size of the file system of embedded PostgreSQL.", func(d Disk) int64 { return d.SizeBytes })
	gauge("queen_disk_full", "1 while embedded PostgreSQL refuses writes because its disk is full.", func(Disk) int64 {
		if db.Embedded.DiskFull() {
			return 1
		}
		return 0
	})
}
