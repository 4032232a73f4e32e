package schemafile

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"

	"queenmq/cmd/queen/internal/schemaclient"
)

// Status says how a file relates to its subject.
type Status string

// The statuses. Scripts depend on these values.
const (
	Unchanged    Status = "unchanged" // it is a version already
	NewSubject   Status = "new-subject"
	Compatible   Status = "compatible"
	Incompatible Status = "incompatible"
	Registered   Status = "registered"
)

// pendingNumber stands for the version that a file does not have yet.
const pendingNumber = math.MaxInt32

func (f *File) key() schemaclient.Key {
	return schemaclient.Key{Subject: f.Subject, Number: cmp.Or(f.Number, pendingNumber)}
}

// linked returns the schema with references to the versions of its imports.
func (f *File) linked() schemaclient.Schema {
	schema := f.schema
	schema.References = slices.Clone(schema.References)
	for _, imported := range f.imports {
		schema.References = append(schema.References, schemaclient.Reference{Name: imported.Subject, Key: imported.key()})
	}
	return schema
}

// Check sets the status of the files from Load. It changes nothing in the registry.
func Check(ctx context.Context, registry *schemaclient.Client, files []*File) error {
	var pending []schemaclient.Version
	for _, f := range files {
		if err := f.check(ctx, registry, pending); err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
		if f.Status != Unchanged {
			pending = append(pending, schemaclient.Version{Key: f.key(), Schema: f.linked()})
		}
	}
	return nil
}

func (f *File) check(ctx context.Context, registry *schemaclient.Client, pending []schemaclient.Version) error {
	if !slices.ContainsFunc(f.imports, func(imported *File) bool { return imported.Status != Unchanged }) {
		err := f.post(ctx, registry, schemaclient.Path("subjects", f.Subject), Unchanged)
		if !schemaclient.IsMissing(err) {
			return err
		}
	}
	request := struct {
		schemaclient.Schema
		Pending []schemaclient.Version `json:"pending"`
	}{f.linked(), pending}
	var verdict struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	versions := schemaclient.Path("subjects", f.Subject, "versions")
	if err := registry.Do(ctx, http.MethodPost, "/compatibility"+versions+asFile+"&verbose=true", request, &verdict); err != nil {
		return err
	}
	switch err := registry.Get(ctx, versions+"?limit=1", nil); {
	case schemaclient.IsMissing(err):
		f.Status = NewSubject
		return nil
	case err != nil:
		return err
	case verdict.Compatible:
		f.Status = Compatible
	default:
		f.Status, f.Problems = Incompatible, verdict.Messages
	}
	settings, err := registry.Settings(ctx, f.Subject, false)
	f.Level, _ = settings[schemaclient.Level].(string)
	return err
}

// asFile tells the registry that no tool has reordered a .proto file, so that its producers have the message indexes of protoc.
const asFile = "?countMapEntries=true"

// post sends the schema to a route that responds with its version.
func (f *File) post(ctx context.Context, registry *schemaclient.Client, path string, onSuccess Status) error {
	var v schemaclient.Version
	err := registry.Do(ctx, http.MethodPost, path+asFile, f.linked(), &v)
	if err == nil {
		f.Number, f.ID, f.GUID, f.Status = v.Number, v.ID, v.GUID, onSuccess
	}
	return err
}

// AllCompatible reports whether the checked files can be registered.
func AllCompatible(files []*File) bool {
	return !slices.ContainsFunc(files, func(f *File) bool { return f.Status == Incompatible })
}

// Register checks the files from Load. If all are compatible, it registers those that have changed.
func Register(ctx context.Context, registry *schemaclient.Client, files []*File) error {
	if err := Check(ctx, registry, files); err != nil || !AllCompatible(files) {
		return err
	}
	changed := slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f.Status == Unchanged })
	for _, f := range changed {
		settings, err := registry.Settings(ctx, f.Subject, false)
		if err != nil {
			return err
		}
		if mode := settings[schemaclient.Mode]; mode != schemaclient.ReadWrite {
			return fmt.Errorf("the subject %q is in the mode %v, so nothing was registered; change the mode with queen schema config set", f.Subject, mode)
		}
	}
	for _, f := range changed {
		if err := f.post(ctx, registry, schemaclient.Path("subjects", f.Subject, "versions"), Registered); err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
	}
	return nil
}
