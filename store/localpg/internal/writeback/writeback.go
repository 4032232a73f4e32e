// Package writeback makes Linux write PostgreSQL's large data files steadily. Call [Run] beside the server.
//
// Left alone, the kernel collects a gigabyte or more and then writes it at once, and commits wait seconds for
// the disk. backend_flush_after does not prevent that, because it omits the pages that extend a file.
package writeback

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"queenmq/store/delay"
)

const (
	writeEvery   = 100 * time.Millisecond
	listEvery    = 2 * time.Second
	fileBytesMin = 8 << 20
)

// Run starts the writing of the changed files in a cluster's directory, until ctx ends. It ignores errors: only
// PostgreSQL's own syncs make data durable.
func Run(ctx context.Context, dir string) {
	for since := time.Now(); runtime.GOOS == "linux" && ctx.Err() == nil; {
		began := time.Now()
		files := changedFiles(dir, since)
		since = began
		next := began.Add(listEvery)
		for len(files) > 0 && time.Now().Before(next) && ctx.Err() == nil {
			for _, file := range files {
				start(file)
			}
			delay.Sleep(ctx, writeEvery)
		}
		delay.Sleep(ctx, time.Until(next))
	}
}

// changedFiles returns the large data files that were written after a time.
func changedFiles(dir string, since time.Time) (paths []string) {
	databases, _ := os.ReadDir(filepath.Join(dir, "base"))
	for _, database := range databases {
		if database.Name() == "pgsql_tmp" { // its files need never reach the disk
			continue
		}
		parent := filepath.Join(dir, "base", database.Name())
		files, _ := os.ReadDir(parent)
		for _, file := range files {
			if len(file.Name()) < len("16384") { // a system catalog
				continue
			}
			if info, err := file.Info(); err == nil && info.Size() >= fileBytesMin && info.ModTime().After(since) {
				paths = append(paths, filepath.Join(parent, file.Name()))
			}
		}
	}
	return paths
}
