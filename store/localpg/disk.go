package localpg

import (
	"context"
	"fmt"

	"queenmq/store/localpg/internal/diskguard"
)

// startGuard starts the disk guard, if there is one, and waits for its first decision. The
// returned function stops it.
func (s *Server) startGuard(ctx context.Context) (stop func()) {
	if s.guard == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	started, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		s.guard.Run(ctx, func() { close(started) })
	}()
	<-started
	return func() { cancel(); <-done }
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
