package diskguard

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

const (
	// Base backups skip files that start with pgsql_tmp.
	ballastName  = "pgsql_tmp_queen_ballast"
	ballastBytes = walFileBytes + 2*slackBytes

	reserveMin = walBytesMin + ballastBytes + 2*slackBytes
	reserveMax = 256 << 20
)

// Disk describes a file system, in bytes. Free excludes the blocks reserved for root.
type Disk struct{ Free, Size int64 }

// Measure returns the file system of a directory.
func Measure(dir string) (Disk, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Disk{}, fmt.Errorf("read the free space in %s: %w", dir, err)
	}
	if s.Blocks == 0 {
		return Disk{}, fmt.Errorf("the file system of %s reports no size", dir)
	}
	return Disk{Free: int64(s.Bavail * uint64(s.Bsize)), Size: int64(s.Blocks * uint64(s.Bsize))}, nil
}

// Reserve is the space kept for WAL, acks, deletions and restarts.
func (d Disk) Reserve() int64 { return min(max(d.Size/16, reserveMin), reserveMax) }

// WALSettings limits the WAL to an eighth of a small disk.
func WALSettings(pgDir string) map[string]string {
	d, err := Measure(pgDir)
	if err != nil || d.Size >= 32<<30 {
		return nil
	}
	megabytes := func(n int64) string { return fmt.Sprint(max(n, walBytesMin)>>20, "MB") }
	settings := map[string]string{"max_wal_size": megabytes(d.Size / 8), "min_wal_size": megabytes(d.Size / 128)}
	if d.Reserve() < reserveMax { // checkpoints are so frequent that their log would use up the reserve
		settings["log_checkpoints"], settings["checkpoint_warning"] = "off", "0"
	}
	return settings
}

// CheckStart returns an error if the disk may be too full for the server to start.
func CheckStart(dir string) error {
	if d, err := Measure(dir); err == nil && d.Free < walFileBytes+slackBytes {
		return fmt.Errorf("the disk of %s is full (%d KiB free): free %d MiB or enlarge it, but delete nothing in pg/", dir, d.Free>>10, reserveMin>>20)
	}
	return nil
}

// PrepareStart releases the ballast if the server may need its space.
func PrepareStart(pgDir string) {
	if CheckStart(pgDir) != nil {
		_ = os.Remove(filepath.Join(pgDir, ballastName)) // there may be none
	}
}

// ballast is a file that reserves disk space, so that other programs cannot take it.
type ballast struct {
	path     string
	own      func(path string) error
	lastFree int64
}

func (b *ballast) size() int64 {
	info, err := os.Lstat(b.path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// adjust resizes the file to leave the space that the server needs. It releases nothing while the
// free space is falling fast, because the program that fills the disk would take that too.
func (b *ballast) adjust(s sample) error {
	falling := b.lastFree-s.Free > slackBytes/8
	b.lastFree = s.Free
	want := min(max(s.Free+s.ballast-s.needed(), 0), ballastBytes) / slackBytes * slackBytes
	want = max(want, min(s.ballast, slackBytes)) // the last part is for a restart
	if want == s.ballast || want < s.ballast && falling {
		return nil
	}
	f, err := os.OpenFile(b.path, os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	if want < s.ballast {
		return errors.Join(f.Truncate(want), f.Close())
	}
	return errors.Join(b.own(b.path), allocate(f, want), f.Close())
}
