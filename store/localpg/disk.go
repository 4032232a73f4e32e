package localpg

import (
	"context"
	"fmt"
	"sync"

	"queenmq/store/localpg/internal/diskguard"
	"queenmq/store/localpg/internal/writeback"
)

// startDiskTasks starts the writeback and the disk guard, if there is one, and waits for the guard's first
// decision. The returned function stops both.
func (s *Server) startDiskTasks(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if s.cfg.ephemeral == nil {
		running.Go(func() { writeback.Run(ctx, s.pgDir) })
	}
	if s.guard != nil {
		started := make(chan struct{})
		running.Go(func() { s.guard.Run(ctx, func() { close(started) }) })
		<-started
	}
	return func() { cancel(); running.Wait() }
}

// DiskFull reports whether writes are refused for lack of space. See Config.GuardDisk.
func (s *Server) DiskFull() bool { return s.guard != nil && s.guard.Full() }

// DiskFull is Server.DiskFull for the server that another process runs in a data directory.
func DiskFull(ctx context.Context, dataDir string) (bool, error) {
	url, err := URLOf(dataDir)
	if err != nil {
		return false, err
	}
	return diskguard.FullAt(ctx, url)
}

// blameDisk names a full disk as the first cause of a failed start, because PostgreSQL's own
// messages suggest corruption.
func blameDisk(dir string, err error) error {
	if full := diskguard.CheckStart(dir); full != nil {
		return fmt.Errorf("%w; %w", full, err)
	}
	return err
}
