package registry

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/registry/format"
)

// source is a schema with the texts of all that it refers to.
type source struct {
	Schema
	input    format.Input
	bytes    int
	resolved []resolvedReference // of Schema.References
	closure  []resolvedReference // of input.References
}

// resolvedReference fixes what a reference meant when it was checked. Version numbers are reused after a permanent deletion.
type resolvedReference struct {
	Reference
	Fingerprint uuid.UUID `json:"fingerprint"`
}

type versionKey struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// loader finds referenced versions for one request.
type loader struct {
	Caller
	// pending holds versions that are not stored, which a check or a dry run assumes. See assume.
	pending map[versionKey]*Version
	// lookup is set if the request cannot add a live version.
	lookup bool
}

// load collects a schema's references. If a registry has accepted the schema already, they may be soft-deleted.
func (l loader) load(ctx context.Context, schema Schema, accepted bool) (*source, error) {
	w := &referenceWalk{loader: l, found: map[versionKey]*Version{}, named: map[Reference]bool{}}
	w.source = source{Schema: schema, input: format.Input{Text: schema.Text, Accepted: accepted}, resolved: []resolvedReference{}}
	w.References = nil
	if err := w.count(schema.Text); err != nil {
		return nil, err
	}
	for _, ref := range schema.References {
		v, err := w.add(ctx, ref)
		if err != nil {
			return nil, err
		}
		ref.Subject, ref.Version = v.Subject, v.Number
		switch {
		case v.Deleted && !accepted:
			return nil, invalidReference(ref, "is deleted; register it again")
		case slices.Contains(w.References, ref):
			continue
		case !accepted && slices.ContainsFunc(w.References, func(r Reference) bool { return r.Name == ref.Name }):
			return nil, invalidReference(ref, "has the name of another reference; remove one of them")
		}
		w.References, w.resolved = append(w.References, ref), append(w.resolved, resolvedReference{ref, v.fingerprint})
	}
	return &w.source, nil
}

// Input returns the texts of a stored schema and of its references, which the caller must be allowed to read.
func (c Caller) Input(ctx context.Context, schema Schema) (format.Input, error) {
	src, err := loader{Caller: c}.load(ctx, schema, true)
	if err != nil {
		return format.Input{}, err
	}
	return src.input, nil
}

// referenceWalk builds a source.
type referenceWalk struct {
	loader
	source
	found map[versionKey]*Version
	named map[Reference]bool
}

// add appends a reference to the input, after those that it needs.
func (w *referenceWalk) add(ctx context.Context, ref Reference) (*Version, error) {
	key := versionKey{ref.Subject, ref.Version}
	v := w.found[key]
	if w.named[ref] {
		return v, nil
	}
	if len(w.named) == format.ReferencesMax {
		return nil, invalidSchema(w.Type, format.ErrTooManyReferences)
	}
	w.named[ref] = true
	var err error
	if v == nil {
		v, err = w.find(ctx, ref)
		w.found[key] = v
	} else if w.Type != Avro { // several Avro types can come from one text, but a file is parsed under each of its names
		err = w.count(v.Text)
	}
	if err != nil {
		return nil, err
	}
	for _, inner := range v.References {
		if _, err := w.add(ctx, inner); err != nil {
			return nil, err
		}
	}
	w.input.References = append(w.input.References, format.Reference{Name: ref.Name, Text: v.Text})
	w.closure = append(w.closure, resolvedReference{ref, v.fingerprint})
	return v, nil
}

func (w *referenceWalk) find(ctx context.Context, ref Reference) (*Version, error) {
	subject, err := SubjectName(ref.Subject)
	if err != nil {
		return nil, err
	}
	if err := w.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	v := w.pending[versionKey{subject, ref.Version}]
	if v == nil {
		v, err = w.findVersion(ctx, subject, ref.Version, ref.Version != Latest)
	}
	switch {
	case err != nil:
		return nil, err
	case v == nil:
		return nil, invalidReference(ref, "does not exist; register it first")
	case v.Type != w.Type:
		return nil, invalidReference(ref, "has the type "+v.Type+"; a schema can refer only to its own type")
	}
	return v, w.count(v.Text)
}

func (s *source) count(text string) error {
	s.bytes += len(text)
	if s.bytes > format.BytesMax {
		return invalidSchema(s.Type, format.ErrTooLarge)
	}
	return nil
}

func invalidReference(ref Reference, problem string) error {
	version := fmt.Sprint("version ", ref.Version)
	if ref.Version == Latest {
		version = "the latest version"
	}
	return Refuse(CodeInvalidSchema, "Invalid schema: the reference %.200q to %s of the subject %.200q %s", ref.Name, version, ref.Subject, problem)
}

// assume returns a loader that finds pending versions as if they were stored. Each must come after those that it refers to.
func (c Caller) assume(ctx context.Context, pending []Version) (loader, error) {
	l := loader{Caller: c, pending: map[versionKey]*Version{}}
	if len(pending) > format.ReferencesMax {
		return l, invalidSchema("", format.ErrTooManyReferences)
	}
	var work format.Check
	for _, v := range pending {
		parsed, err := l.prepareAny(ctx, v.Schema, true)
		if err != nil {
			return l, err
		}
		if !work.Spend(parsed.steps()) {
			return l, Refuse(CodeTooLarge, "the pending schemas are too large to check together; register some of them first")
		}
		v.Schema, v.fingerprint = parsed.Schema, parsed.fingerprint()
		l.pending[versionKey{v.Subject, v.Number}] = &v
	}
	return l, nil
}
