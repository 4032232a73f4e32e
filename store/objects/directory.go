package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/url"
	"os"
	"path/filepath"

	"queenmq/store/fileowner"
)

// Directory is an [Appender] that keeps each object in a file of this directory. Only Put
// creates the directory. Each method returns when its context ends, even if the file system hangs.
type Directory string

// String implements [Store].
func (d Directory) String() string { return (&url.URL{Scheme: "file", Path: string(d)}).String() }

func (d Directory) path(ctx context.Context, name string) (string, error) {
	return filepath.Join(string(d), name), errors.Join(ctx.Err(), CheckName(name))
}

// Put implements [Store].
func (d Directory) Put(ctx context.Context, name string, data ...[]byte) error {
	path, err := d.path(ctx, name)
	if err != nil {
		return err
	}
	whole := bytes.Join(data, nil) // an abandoned call must not read the caller's buffers
	return interruptibly(ctx, path, func() error { return d.put(ctx, path, whole) })
}

func (d Directory) put(ctx context.Context, path string, data []byte) error {
	if err := makeDirectory(string(d)); err != nil {
		return err
	}
	f, err := os.CreateTemp(string(d), ".partial-*")
	if err != nil {
		return err
	}
	_, err = (&appendFile{f: f}).Append(data)
	err = errors.Join(err, d.handOver(f.Name()), f.Close(), ctx.Err())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return syncDirectory(string(d))
}

// Create implements [Appender].
func (d Directory) Create(ctx context.Context, name string, reserve int64) (File, error) {
	path, err := d.path(ctx, name)
	if err != nil {
		return nil, err
	}
	return interruptible(ctx, path, func() (File, error) { return d.create(path, reserve) }, func(f File) { _ = f.Close() })
}

func (d Directory) create(path string, reserve int64) (File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	err = errors.Join(d.handOver(path), preallocate(f, reserve))
	if err == nil {
		err = syncDirectory(string(d))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), os.Remove(path))
	}
	return &appendFile{f: f}, nil
}

// markerName is store.StoreMarker, which the first broker creates.
const markerName = "queen-store"

// handOver changes the owner of a file that root created to the directory's owner. If that is root
// too, brokers may be writing through the directory's group, so the file gets the marker's owner.
func (d Directory) handOver(path string) error {
	err := fileowner.Inherit(path)
	if err == nil {
		err = fileowner.Match(path, filepath.Join(string(d), markerName))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// readChunkBytes is how much a read transfers between reports of progress.
const readChunkBytes = 256 << 10

// ReadAt implements [Store].
func (d Directory) ReadAt(ctx context.Context, name string, p []byte, position int64) error {
	buffer := make([]byte, len(p))
	err := d.ReadInPlace(ctx, name, buffer, position)
	if err == nil {
		copy(p, buffer)
	}
	return err
}

// ReadInPlace is ReadAt without a copy. After an error the caller must not use p again, because
// a hung read may still write to it.
func (d Directory) ReadInPlace(ctx context.Context, name string, p []byte, position int64) error {
	path, err := d.path(ctx, name)
	if err != nil {
		return err
	}
	return fileError(name, interruptibly(ctx, path, func() error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		for at := 0; at < len(p); at += readChunkBytes {
			if _, err := f.ReadAt(p[at:min(at+readChunkBytes, len(p))], position+int64(at)); err != nil {
				return err
			}
			Progress(ctx)
		}
		return nil
	}))
}

// Size implements [Store]. The size of an open file includes its reserved space.
func (d Directory) Size(ctx context.Context, name string) (int64, error) {
	path, err := d.path(ctx, name)
	if err != nil {
		return 0, err
	}
	info, err := interruptible(ctx, path, func() (fs.FileInfo, error) { return os.Stat(path) }, nil)
	if err != nil {
		return 0, fileError(name, err)
	}
	return info.Size(), nil
}

// Delete implements [Store].
func (d Directory) Delete(ctx context.Context, name string) error {
	path, err := d.path(ctx, name)
	if err != nil {
		return err
	}
	return interruptibly(ctx, path, func() error {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return syncDirectory(string(d))
	})
}

// List implements [Store]. It skips subdirectories and files with invalid names.
func (d Directory) List(ctx context.Context) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		entries, err := interruptible(ctx, string(d), func() ([]fs.DirEntry, error) { return os.ReadDir(string(d)) }, nil)
		if err != nil {
			yield(Info{}, fileError(string(d), err))
			return
		}
		for _, entry := range entries {
			if entry.IsDir() || CheckName(entry.Name()) != nil {
				continue
			}
			size, err := d.Size(ctx, entry.Name())
			if errors.Is(err, ErrNotFound) {
				continue // deleted meanwhile
			}
			if !yield(Info{entry.Name(), size}, err) || err != nil {
				return
			}
		}
	}
}

func fileError(name string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w", name, ErrNotFound)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%s: %w", name, ErrTruncated)
	}
	return err
}

// makeDirectory durably creates a directory and its missing parents.
func makeDirectory(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return errors.Join(fileowner.Inherit(path), syncDirectory(filepath.Dir(path)))
}

func syncDirectory(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
