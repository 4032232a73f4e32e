// Package tempdir creates the directory of an ephemeral server, and removes those whose process was
// killed. A directory is in use while a process holds an flock on it.
package tempdir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
)

var namePattern = regexp.MustCompile(`^queen-ephemeral-[0-9a-f]{12}$`)

// Config holds the arguments of New.
type Config struct {
	// Parent is optional, and is tried before TMPDIR and /tmp. It must hold no other files.
	Parent string
	// Check says why a new directory is unusable. The next parent is then tried.
	Check func(dir string) error
	// Release ends what still runs in an abandoned directory. After an error, the directory is kept.
	Release func(dir string) error
	Log     *slog.Logger
}

// Dir is a locked temporary directory. Other users can enter it, but not list it.
type Dir struct {
	Path   string       // with symlinks resolved
	Remove func() error // may be called again
}

// New removes this user's abandoned directories, and creates one.
func New(cfg Config) (*Dir, error) {
	parents := slices.Compact([]string{filepath.Clean(os.TempDir()), "/tmp"})
	if cfg.Parent != "" {
		if err := prepareParent(cfg.Parent); err != nil {
			return nil, err
		}
		parents = slices.Insert(parents, 0, cfg.Parent)
	}
	for _, parent := range parents {
		sweep(cfg, parent)
	}
	var failures error
	for _, parent := range parents {
		dir, err := create(parent)
		if err == nil {
			err = cfg.Check(dir.Path)
			if err == nil {
				return dir, nil
			}
			err = errors.Join(err, dir.Remove())
		}
		cfg.Log.Info("skipping a directory for temporary data", "dir", parent, "reason", err)
		failures = errors.Join(failures, fmt.Errorf("%s: %w", parent, err))
	}
	return nil, fmt.Errorf("no usable directory for temporary data; name another in TMPDIR: %w", failures)
}

// prepareParent refuses a directory with data, whose user expects a broker that serves and keeps it.
func prepareParent(parent string) error {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}
	entries, err := os.ReadDir(parent)
	if err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}
	for _, e := range entries {
		if !namePattern.MatchString(e.Name()) && e.Name() != "lost+found" {
			return fmt.Errorf("data directory %s is not empty, and an ephemeral broker neither reads nor keeps data: "+
				"omit --data-dir (QUEEN_DATA_DIR), or omit --ephemeral to use the data", parent)
		}
	}
	return nil
}

func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

func create(parent string) (*Dir, error) {
	parent, err := resolve(parent)
	if err != nil {
		return nil, err
	}
	for {
		path := filepath.Join(parent, fmt.Sprintf("queen-ephemeral-%012x", rand.Uint64()>>16))
		if err := os.Mkdir(path, 0o700); err != nil {
			return nil, err
		}
		f, err := lock(path)
		if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, fs.ErrNotExist) {
			continue // another start took it for abandoned
		} else if err != nil {
			return nil, errors.Join(err, os.Remove(path))
		}
		dir := &Dir{path, sync.OnceValue(func() error { return errors.Join(os.RemoveAll(path), f.Close()) })}
		if err := f.Chmod(0o711); err != nil {
			return nil, errors.Join(err, dir.Remove())
		}
		return dir, nil
	}
}

// lock locks a directory of this user until the file is closed.
func lock(path string) (_ *os.File, err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
		}
	}()
	if info, err := f.Stat(); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return nil, errors.Join(err, fs.ErrPermission)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, err
	}
	_, err = os.Lstat(path) // the previous holder may have removed it
	return f, err
}

func sweep(cfg Config, parent string) {
	parent, _ = resolve(parent)
	entries, _ := os.ReadDir(parent) // create reports an unusable parent
	for _, e := range entries {
		if !namePattern.MatchString(e.Name()) {
			continue
		}
		path := filepath.Join(parent, e.Name())
		f, err := lock(path)
		if err != nil {
			continue
		}
		err = cfg.Release(path)
		if err == nil {
			err = os.RemoveAll(path)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			cfg.Log.Warn("cannot remove the data of a killed ephemeral broker", "dir", path, "error", err)
		} else {
			cfg.Log.Info("removed the data of a killed ephemeral broker", "dir", path)
		}
	}
}
