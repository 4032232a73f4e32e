package localpg

import (
	"context"
	"fmt"
	"time"

	"queenmq/store/internal/wait"
	"queenmq/store/localpg/internal/diskguard"
)

// A backup starts two WAL files of 16 MiB, and its slot keeps the server from reusing any. The
// server crashes if it cannot create the next one.
const (
	backupStartBytes = 64 << 20 // free space needed to begin
	backupStopBytes  = 24 << 20 // and to continue
	backupSpaceEvery = 50 * time.Millisecond
)

// backupSpace watches the disk of a cluster's directory during a backup.
type backupSpace string

func (dir backupSpace) require(bytes int64) error {
	if d, err := diskguard.Measure(string(dir)); err == nil && d.Free < bytes {
		return fmt.Errorf("the disk of %s is too full for a backup (%d MiB free), which needs %d MiB plus what is written there meanwhile: "+
			"free space, or use pg_dump", dir, d.Free>>20, backupStartBytes>>20)
	}
	return nil
}

// Write fails when space runs out, because a backup to the same disk could outrun watch.
func (dir backupSpace) Write(b []byte) (int, error) { return len(b), dir.require(backupStopBytes) }

// watch returns an error when space runs out, or nil when ctx ends.
func (dir backupSpace) watch(ctx context.Context) error {
	for wait.Sleep(ctx, backupSpaceEvery) == nil {
		if err := dir.require(backupStopBytes); err != nil {
			return err
		}
	}
	return nil
}
