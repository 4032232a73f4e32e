package backup

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/fileowner"
	"queenmq/store/objects"
)

// objectRestore puts the objects of a backup back. A running cluster may use a store that is not
// empty. Such a store only gains the objects that it lacks, and only if --object-store names it.
type objectRestore struct {
	*RestoreCommand
	env     *command.Env
	dataDir string
	targets map[string]*objectTarget // by schema, for the stores that the backup includes
	skipped []string                 // the schemas whose original directory cannot take their objects
	missing int
	notes   []string // printed once the restore has succeeded
}

type objectTarget struct {
	objects.Store
	marker       []byte
	named, empty bool
	marked       bool // the restore may have written the marker
	added        []string
}

// read reads the appendix.
func (r *objectRestore) read(archive *tar.Reader) error {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		var data []byte
		if err == nil && (header.Size > objectBytesMax || header.Name == indexName && header.Size > indexBytesMax) {
			err = fmt.Errorf("entry %q is too large", header.Name)
		}
		if err == nil {
			data = make([]byte, header.Size)
			_, err = io.ReadFull(archive, data)
		}
		if err != nil {
			return fmt.Errorf("the backup is damaged or incomplete: %w; copy it again, or use another backup", err)
		}
		if header.Name == indexName {
			err = r.openTargets(data)
		} else {
			err = r.put(header.Name, data)
		}
		if err != nil {
			return err
		}
	}
}

func (r *objectRestore) openTargets(index []byte) (err error) {
	var stores []recordedStore
	if err := json.Unmarshal(index, &stores); err != nil {
		return fmt.Errorf("the backup's list of object stores is damaged: %w", err)
	}
	for _, s := range stores {
		if s.Marker == nil {
			continue
		}
		t := &objectTarget{marker: s.Marker}
		t.Store, t.named, err = r.openStore(r.ObjectStore, &s, len(stores))
		if err != nil {
			return err
		}
		if t.Store == nil {
			return fmt.Errorf("the backup includes the objects of %s: set --object-store to an empty directory or prefix for them", s.Location)
		}
		switch err := r.prepareTarget(t, &s); {
		case err == nil:
			r.targets[s.Schema] = t
		case t.named:
			return err
		default: // on another host, the operator may put the store elsewhere
			r.skipped = append(r.skipped, s.Schema)
			r.note("the backup's objects were not restored: %v", err)
		}
	}
	return nil
}

// prepareTarget returns an error unless the target is empty or the installation's store.
func (r *objectRestore) prepareTarget(t *objectTarget, s *recordedStore) (err error) {
	t.empty, err = isEmpty(r.env.Ctx, t)
	if err != nil {
		return fmt.Errorf("list %s: %w; --object-store selects another store", t.Store, err)
	}
	if !t.empty {
		err = s.check(r.env.Ctx, t)
		if errors.Is(err, store.ErrWrongStore) {
			err = fmt.Errorf("%s is neither empty nor this cluster's store: set --object-store to an empty directory or prefix", t.Store)
		}
	} else if dir, ok := t.Store.(objects.Directory); ok {
		err = r.makeDirectory(string(dir))
	}
	return err
}

func isEmpty(ctx context.Context, s objects.Store) (bool, error) {
	for _, err := range s.List(ctx) {
		if !errors.Is(err, objects.ErrNotFound) {
			return false, err
		}
	}
	return true, nil
}

// makeDirectory durably creates a directory and its parents for the owner of the data directory.
func (r *objectRestore) makeDirectory(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := r.makeDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		return fmt.Errorf("%w; --object-store selects another store", err)
	}
	parent, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(fileowner.Match(path, r.dataDir), parent.Sync(), parent.Close())
}

func (r *objectRestore) put(entry string, data []byte) error {
	schema, name, _ := strings.Cut(entry, "/")
	if slices.Contains(r.skipped, schema) {
		return nil
	}
	t := r.targets[schema]
	if t == nil {
		return fmt.Errorf("the backup is damaged: entry %q belongs to no store", entry)
	}
	present, err := readObject(r.env.Ctx, t, name)
	if err == nil && !covers(present, data) {
		return fmt.Errorf("object %s of %s differs from the backup, so one of them is older or damaged: set --object-store to an empty directory or prefix", name, t.Store)
	}
	if !errors.Is(err, objects.ErrNotFound) {
		return err
	}
	if !t.empty && !t.named {
		return fmt.Errorf("object %s is in the backup but missing from %s, which another cluster may be using: "+
			"set --object-store to an empty directory for a separate copy, or to this store to add the missing objects", name, t.Store)
	}
	t.added = append(t.added, name)
	return r.add(t, name, data)
}

// add writes an object. An empty directory of root's has no owner to pass on, so the data directory's is used.
func (r *objectRestore) add(t *objectTarget, name string, data []byte) error {
	err := t.Put(r.env.Ctx, name, data)
	if dir, ok := t.Store.(objects.Directory); ok && t.empty && err == nil {
		err = fileowner.Match(filepath.Join(string(dir), name), r.dataDir)
	}
	return err
}

// covers reports whether an object has the bytes of its saved copy. Zeros in the copy prove
// nothing: they may be the reserved space of an open file, which is later filled or cut off.
func covers(object, saved []byte) bool {
	for i, b := range saved {
		if b != 0 && (i >= len(object) || object[i] != b) {
			return false
		}
	}
	return true
}

// finish completes the stores, and compares them with the recovered database.
func (r *objectRestore) finish(cfg store.Config) error {
	stores, err := r.recordedStores(r.env.Ctx, cfg)
	for i := 0; err == nil && i < len(stores); i++ {
		cfg.Schema = stores[i].Schema
		err = r.finishStore(cfg, &stores[i], len(stores))
	}
	return err
}

func (r *objectRestore) finishStore(cfg store.Config, s *recordedStore, stores int) error {
	const readOnly = "the store is read-only until you run queen storage adopt"
	t := r.targets[s.Schema]
	if t == nil {
		if !slices.Contains(r.skipped, s.Schema) {
			r.note("the backup does not include the records in %s; %s", s.Location, readOnly)
		}
		in, _, err := r.openStore(r.ObjectStore, s, stores)
		if err == nil && in == nil {
			err = errors.New("--object-store is not set")
		}
		if err == nil {
			err = r.findMissing(cfg, in)
		}
		if err != nil {
			r.note("records may be missing, because the store was not checked (%v); run queen storage verify", err)
		}
		return nil
	}
	advice := readOnly
	if t.empty {
		// The marker comes last, so that no broker takes an incomplete store for the cluster's.
		t.marked = true
		if err := r.add(t, store.StoreMarker, t.marker); err != nil {
			return err
		}
		if err := adopt(r.env.Ctx, cfg, t.Store); err == nil {
			advice = "start the broker with this --object-store"
		} else if !errors.Is(err, store.ErrNotMigrated) && !errors.Is(err, store.ErrNewerSchema) {
			return err
		}
	}
	r.note("objects added to %s: %d; %s", t.Store, len(t.added), advice)
	return r.findMissing(cfg, t)
}

func adopt(ctx context.Context, cfg store.Config, s objects.Store) error {
	db, err := store.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.AdoptObjectStore(ctx, s)
}

// findMissing names the objects that hold records and are not in the store.
func (r *objectRestore) findMissing(cfg store.Config, in objects.Store) error {
	present := map[string]bool{}
	for info, err := range in.List(r.env.Ctx) {
		if err != nil && !errors.Is(err, objects.ErrNotFound) {
			return err
		}
		present[info.Name] = true
	}
	rows, err := listObjects(r.env.Ctx, cfg.URL, cfg.Schema)
	for _, o := range rows {
		if len(o.Topics) > 0 && !present[o.Name] {
			r.missing, r.notes = r.missing+1, append(r.notes, o.missingFrom(in))
		}
	}
	return err
}

func (r *objectRestore) note(format string, args ...any) {
	r.notes = append(r.notes, "note: "+terminal.Escape(fmt.Sprintf(format, args...)))
}

// lineagePrefix starts the name of the record that an adoption writes.
const lineagePrefix = "queen-lineage-"

// undo deletes the objects that a failed restore added, which may come from a damaged backup.
func (r *objectRestore) undo() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.env.Ctx), time.Minute)
	defer cancel()
	for _, t := range r.targets {
		names := t.added
		if t.marked { // first, so that the store never looks complete without its objects
			names = append([]string{store.StoreMarker}, names...)
			for info, err := range t.List(ctx) {
				if err == nil && strings.HasPrefix(info.Name, lineagePrefix) {
					names = append(names, info.Name)
				}
			}
		}
		for _, name := range names {
			if err := t.Delete(ctx, name); err != nil {
				return fmt.Errorf("remove the restored objects from %s: %w", t.Store, err)
			}
		}
	}
	return nil
}
