//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	"queenmq/compat/broker"
)

const (
	diskBytes     = 8 << 30
	diskBytesLeft = 4 << 20 // during the fault: less than a WAL segment
)

// openDisk returns the keeper's data directory. If the user may mount file systems, the directory
// is on its own tmpfs, and a fault that fills it is added.
func (s *scenario) openDisk() string {
	dir := broker.TempDataDir(s.T)
	s.must(os.Mkdir(dir, 0o755))
	mount := func(options string) error {
		if out, err := exec.Command("mount", "-t", "tmpfs", "-o", options, "tmpfs", dir).CombinedOutput(); err != nil {
			return fmt.Errorf("mount: %w: %s", err, out)
		}
		return nil
	}
	if err := mount(fmt.Sprint("mode=755,size=", diskBytes)); err != nil {
		s.Logf("this run has no full disk, which needs root on Linux: %v", err)
		return dir
	}
	home := filepath.Join(dir, "queen", "data")
	s.must(os.Mkdir(filepath.Dir(home), 0o755))
	s.Cleanup(func() {
		s.report("remove the data directory", broker.Discard(home))
		s.report("umount", exec.Command("umount", "--lazy", dir).Run())
	})
	var full sync.Mutex
	s.faults = append(s.faults, Fault{"the disk is full", func(ctx context.Context, r *rand.Rand) error {
		full.Lock()
		defer full.Unlock()
		// The remount fails if the files have grown past the new size meanwhile, so retry.
		if err := s.eventually(func() error {
			var fs syscall.Statfs_t
			if err := syscall.Statfs(dir, &fs); err != nil {
				return err
			}
			return mount(fmt.Sprint("remount,size=", (fs.Blocks-fs.Bfree)*uint64(fs.Bsize)+diskBytesLeft))
		}); err != nil {
			return err
		}
		s.outlast(ctx, r)
		return mount(fmt.Sprint("remount,size=", diskBytes))
	}})
	return home
}
