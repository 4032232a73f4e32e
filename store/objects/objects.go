// Package objects reads and writes named blobs. Call [Open] with the URL of a store.
//
// The package knows nothing about the log: PostgreSQL records which objects exist and what
// they hold. Every implementation must pass the tests in package objectstest.
package objects

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
)

// Errors that a retry would get again. Any other error may be temporary.
var (
	// ErrNotFound means that the object, or its directory or bucket, does not exist.
	ErrNotFound = errors.New("object not found")
	// ErrTruncated means that the object ends before the requested range does.
	ErrTruncated = errors.New("object is too short")
)

// Store is a flat set of objects whose names pass [CheckName]. It is safe for concurrent use.
type Store interface {
	// Put atomically creates or replaces an object with the concatenation of data. The
	// object is durable when Put returns nil. After an error it may or may not exist.
	Put(ctx context.Context, name string, data ...[]byte) error
	// ReadAt fills p, which is not empty, with the bytes from position on.
	ReadAt(ctx context.Context, name string, p []byte, position int64) error
	// Size returns the length of an object.
	Size(ctx context.Context, name string) (int64, error)
	// Delete removes an object. It succeeds if the object does not exist.
	Delete(ctx context.Context, name string) error
	// List yields every object once, in any order. An error ends the sequence.
	List(ctx context.Context) iter.Seq2[Info, error]
	// String returns the store's URL without credentials.
	String() string
}

// Info describes an object.
type Info struct {
	Name string
	Size int64
}

// Appender is a Store whose objects can grow. Its reads are assumed to need no cache.
type Appender interface {
	Store
	// Create durably creates an object that must not exist, and reserves space for it.
	Create(ctx context.Context, name string, reserve int64) (File, error)
}

// File is an object that is open for appending. It is not safe for concurrent use.
type File interface {
	// Append writes the concatenation of data and returns its position once it is durable.
	// It may leave a gap after the previous write. After an error, all later calls fail.
	Append(data ...[]byte) (position int64, err error)
	// Close frees the unused part of the reserved space.
	Close() error
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{0,127}$`)

// CheckName rejects a name that is not safe as both a file name and an S3 key.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("invalid object name %q: use 1 to 128 lower-case letters, digits, dots and hyphens", name)
	}
	return nil
}

// errURL does not repeat the URL, which may contain a secret.
var errURL = errors.New("must be a URL such as file:///var/lib/queen/objects")

// Open returns the store at a URL. It validates the URL and does not access the store.
func Open(location string) (Store, error) {
	u, err := url.Parse(strings.TrimSpace(location))
	if err != nil {
		return nil, errURL
	}
	if u.Scheme == "file" {
		return openDirectory(u)
	}
	return nil, errURL
}

func openDirectory(u *url.URL) (Store, error) {
	switch {
	case u.Host != "" && u.Host != "localhost", u.User != nil, !filepath.IsAbs(u.Path):
		return nil, errors.New("a file URL needs three slashes and an absolute path, such as file:///var/lib/queen/objects")
	case u.RawQuery != "", u.Fragment != "":
		return nil, errors.New("a file URL takes no parameters; write ? as %3F and # as %23")
	}
	return Directory(filepath.Clean(u.Path)), nil
}
