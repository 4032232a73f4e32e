package backup

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/objects"
)

// objectBackup adds objects to a backup.
//
// The database is restored to some moment of its copy. Every object that it then refers to is
// registered by the end of the copy, and was not closed before the start. Those are copied
// afterwards, when their referenced bytes are final. Garbage collection leaves them alone, because
// it waits for the backup's replication slot as for a standby.
type objectBackup struct {
	env     *command.Env
	url     string
	index   []recordedStore
	sources []objectSource
	copied  int
	missing int
}

type objectSource struct {
	objects.Store
	schema string
	before []objectRow
}

// prepare opens the stores. Call it before the database is copied.
func (b *objectBackup) prepare(c *Command, cfg store.Config) (err error) {
	ctx := b.env.Ctx
	b.url = cfg.URL
	b.index, err = c.recordedStores(ctx, cfg)
	if err != nil {
		return err
	}
	for i := range b.index {
		s := &b.index[i]
		from, named, err := c.openStore(c.ObjectStore, s, len(b.index))
		if _, local := from.(objects.Appender); c.Objects == "none" || c.Objects == "auto" && !local && (err == nil || !s.isDirectory()) {
			fmt.Fprintf(b.env.Stderr, "note: the backup does not include the records in %s; use --objects=all, or copy them once it is complete, within --object-delete-delay\n",
				terminal.Escape(s.Location))
			continue
		}
		if err == nil {
			s.Marker, err = s.readMarker(ctx, from)
		}
		if err != nil && c.Objects == "auto" && !named { // the store may have moved, and scheduled backups must go on
			fmt.Fprintf(b.env.Stderr, "warning: the backup does not include the records in %s; if they have moved, set --object-store (%s)\n",
				terminal.Escape(s.Location), terminal.Escape(err.Error()))
			continue
		}
		if err != nil {
			return fmt.Errorf("%w; --objects=none backs up only the database", err)
		}
		before, err := listObjects(ctx, b.url, s.Schema)
		if err != nil {
			return err
		}
		b.sources = append(b.sources, objectSource{from, s.Schema, before})
	}
	return nil
}

// readMarker returns the marker of a store, if it is this installation's.
func (s *recordedStore) readMarker(ctx context.Context, from objects.Store) ([]byte, error) {
	if err := s.check(ctx, from); err != nil {
		return nil, err
	}
	return readObject(ctx, from, store.StoreMarker)
}

// write writes the appendix.
func (b *objectBackup) write(archive *tar.Writer) error {
	index, err := json.Marshal(b.index)
	if err == nil {
		err = addFile(archive, indexName, index)
	}
	for i := 0; err == nil && i < len(b.sources); i++ {
		err = b.copyStore(archive, b.sources[i])
	}
	return err
}

func (b *objectBackup) copyStore(archive *tar.Writer, from objectSource) error {
	after, err := listObjects(b.env.Ctx, b.url, from.schema)
	if err != nil {
		return err
	}
	needed := neededObjects(from.before, after)
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		data, err := readObject(b.env.Ctx, from, name)
		switch {
		case err == nil:
			if err := addFile(archive, from.schema+"/"+name, data); err != nil {
				return err
			}
			b.copied++
		case !errors.Is(err, objects.ErrNotFound):
			return fmt.Errorf("copy object %s of %s: %w", name, from.Store, err)
		case len(needed[name].Topics) > 0: // otherwise it was only reserved
			b.missing++
			fmt.Fprintln(b.env.Stderr, needed[name].missingFrom(from))
		}
	}
	return nil
}

// incomplete returns an error if objects were missing. The backup is still worth keeping.
func (b *objectBackup) incomplete() error {
	if b.missing == 0 {
		return nil
	}
	return fmt.Errorf("the backup is incomplete (missing objects: %d); set --object-store if the store has moved, or check it with queen storage verify", b.missing)
}

// neededObjects returns the objects that may have held records between two listings.
func neededObjects(before, after []objectRow) map[string]objectRow {
	needed := map[string]objectRow{}
	for _, o := range after {
		needed[o.Name] = o
	}
	for _, o := range before {
		if o.Closed {
			delete(needed, o.Name)
		} else if len(o.Topics) > 0 {
			needed[o.Name] = o
		}
	}
	return needed
}

// readObject reads a whole object. An open file shrinks once, when its writer closes it.
func readObject(ctx context.Context, from objects.Store, name string) ([]byte, error) {
	ctx, cancel := objects.WithStallTimeout(ctx, stallTimeout)
	defer cancel()
	for again := false; ; again = true {
		size, err := from.Size(ctx, name)
		if err != nil || size == 0 {
			return nil, err
		}
		if size > objectBytesMax {
			return nil, fmt.Errorf("it has %d bytes, and the limit is %d", size, objectBytesMax)
		}
		data := make([]byte, size)
		err = from.ReadAt(ctx, name, data, 0)
		if err == nil {
			return data, nil
		}
		if again || !errors.Is(err, objects.ErrTruncated) {
			return nil, err
		}
	}
}

func addFile(archive *tar.Writer, name string, data []byte) error {
	err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: time.Now()})
	if err == nil {
		_, err = archive.Write(data)
	}
	return err
}
