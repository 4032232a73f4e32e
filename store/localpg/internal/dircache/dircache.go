// Package dircache keeps copies of directories in the user's cache directory. Each is one zip file,
// so that a cleaner of old files cannot remove a part of it, and checksums reveal damage.
package dircache

import (
	"archive/zip"
	"compress/flate"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"queenmq/store/datadir"
	"queenmq/store/delay"
)

const (
	entriesMax = 4
	// lockTimeout limits the wait for another process that builds an entry. A debugger may have stopped it.
	lockTimeout = time.Minute
)

// Fill creates dir from the entry for key, and reports true. Without a usable entry, it calls build to
// create dir, and stores the result. Concurrent calls build once. An unusable cache only costs time.
func Fill(ctx context.Context, dir, key string, log *slog.Logger, build func() error) (copied bool, err error) {
	warn := func(err error) {
		log.WarnContext(ctx, "cannot cache the database template, so the next start is slow too", "error", err, "fix", "set XDG_CACHE_HOME to a directory of this user")
	}
	cache, err := cacheDir()
	if err != nil {
		warn(err)
		return false, build()
	}
	sum := sha256.Sum256([]byte(key))
	entry := filepath.Join(cache, fmt.Sprintf("%x.zip", sum[:12]))
	if err := extract(entry, dir); err == nil {
		return true, nil
	}
	unlock, err := lock(ctx, cache)
	if ctx.Err() != nil && err != nil {
		return false, ctx.Err()
	} else if err != nil {
		warn(err)
		return false, build()
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if err := extract(entry, dir); err == nil {
		return true, nil
	}
	if err := build(); err != nil {
		return false, err
	}
	if err := errors.Join(save(entry, dir), prune(cache)); err != nil {
		warn(err)
	}
	return false, nil
}

// cacheDir refuses another user's cache, which HOME may name under sudo. That user could change
// what the server runs, and could not delete root's files.
func cacheDir() (dir string, err error) {
	dir = os.Getenv("XDG_CACHE_HOME")
	if !filepath.IsAbs(dir) {
		dir, err = os.UserCacheDir()
		if err != nil {
			return "", err
		}
	}
	dir = filepath.Join(dir, "queen", "templates")
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil {
			if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() {
				return "", fmt.Errorf("%s belongs to another user", at)
			}
			break
		}
	}
	return dir, os.MkdirAll(dir, 0o700)
}

func lock(ctx context.Context, cache string) (unlock func() error, err error) {
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	for {
		unlock, err = datadir.Lock(cache)
		if !errors.Is(err, datadir.ErrInUse) {
			return unlock, err
		}
		if err := delay.Sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, fmt.Errorf("another process keeps %s locked: %w", cache, err)
		}
	}
}

// extract creates dir, or leaves nothing.
func extract(entry, dir string) error {
	archive, err := zip.OpenReader(entry)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }()
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := os.CopyFS(dir, archive); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	_ = os.Chtimes(entry, time.Time{}, time.Now()) // for prune; the cache may be read-only
	return nil
}

// save needs the lock.
func save(entry, dir string) error {
	f, err := os.Create(filepath.Join(filepath.Dir(entry), "unfinished"))
	if err != nil {
		return err
	}
	archive := zip.NewWriter(f)
	archive.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.NoCompression) })
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), entry)
}

// prune keeps the entries that were used last.
func prune(cache string) error {
	files, err := os.ReadDir(cache)
	var entries []fs.FileInfo
	for _, f := range files {
		if info, err := f.Info(); err == nil && filepath.Ext(f.Name()) == ".zip" {
			entries = append(entries, info)
		}
	}
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, old := range entries[min(len(entries), entriesMax):] {
		err = errors.Join(err, os.Remove(filepath.Join(cache, old.Name())))
	}
	return err
}
