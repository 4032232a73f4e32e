package registry

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/store"
)

// Import is a version from another registry. Without a Number, it becomes the next version, unless the subject has its id already.
type Import struct {
	Version
	// DryRun only checks the version. It may then refer to Pending versions, which are not stored yet.
	DryRun  bool      `json:"dryRun"`
	Pending []Version `json:"pending"`
	// ReuseDeletedIDs allows an id that a permanently deleted schema had.
	ReuseDeletedIDs bool `json:"reuseDeletedIds"`
}

// Imported is the result of an Import.
type Imported struct {
	Changed bool `json:"changed"`
	// StillLive is set if the version was sent as soft-deleted, but is stored as a live one.
	StillLive bool `json:"stillLive,omitempty"`
	// Unparsed says why the schema cannot be parsed. It is stored as it is, because the other registry has accepted it.
	Unparsed string `json:"unparsed,omitempty"`
}

// BeginImport leaves the low ids to another registry, even if that has nothing to import yet.
func (c Caller) BeginImport(ctx context.Context) error {
	if err := c.require(access.Alter, Global); err != nil {
		return err
	}
	return c.call(ctx, c.writes, func() error { return c.db.SkipSchemaIDs(ctx) })
}

// Import stores a version with its id and GUID, without a compatibility check. It neither deletes nor restores
// a version that is already stored.
func (c Caller) Import(ctx context.Context, req Import) (result Imported, err error) {
	if err := c.require(access.Alter, Global); err != nil {
		return result, err
	}
	if !req.DryRun {
		req.Pending = nil
	}
	c.check = nil // this caller could give itself every permission
	l, err := c.assume(ctx, req.Pending)
	if err != nil {
		return result, err
	}
	err = c.change(ctx, req.Subject, func(state *subjectState) (err error) {
		var v *Version
		v, result, err = l.importVersion(ctx, state, req)
		result.StillLive = v != nil && req.Deleted && !v.Deleted
		return err
	})
	return result, err
}

func (l loader) importVersion(ctx context.Context, state *subjectState, req Import) (_ *Version, result Imported, _ error) {
	guid, err := req.identity()
	if err := cmp.Or(l.require(access.Alter, Global), err); err != nil { // an id belongs to all subjects
		return nil, result, err
	}
	schema, err := l.prepareAny(ctx, req.Schema, true)
	if err != nil {
		return nil, result, err
	}
	if schema.invalid != nil {
		result.Unparsed = schema.invalid.Error()
	}
	fingerprint, status, err := l.claim(ctx, req, guid, schema)
	if err != nil {
		return nil, result, err
	}
	stored, err := l.place(ctx, state, &req.Entry)
	if err := cmp.Or(l.conflict(ctx, req, status), err); err != nil {
		return nil, result, err
	}
	if stored != nil && (!guid.Valid || guid.UUID.String() == stored.GUID || guid.UUID == stored.fingerprint) {
		return stored, result, l.AwaitStandby(ctx)
	}
	result.Changed = true
	if err := state.requireWritable(); err != nil || req.DryRun {
		return stored, result, err
	}
	args := schema.addArgs(state, req.Number, false)
	args.ID, args.GUID, args.Fingerprint, args.Deleted, args.Reuse = req.ID, guid, fingerprint, req.Deleted, req.ReuseDeletedIDs
	added, err := l.addVersion(ctx, args)
	if err := cmp.Or(err, l.conflict(ctx, req, added.Status)); err != nil {
		return nil, result, err
	}
	l.logChange("imported a schema", req.Subject, "version", req.Number, "id", req.ID)
	return &Version{Entry: req.Entry, GUID: added.GUID.String(), Schema: schema.Schema}, result, nil
}

// identity checks the id, and returns the GUID if there is one.
func (req *Import) identity() (uuid.NullUUID, error) {
	guid, err := uuid.Parse(req.GUID)
	switch {
	case req.ID <= 0:
		return uuid.NullUUID{}, Refuse(CodeInvalidSchema, "an imported schema needs an id of 1 or more")
	case err != nil && req.GUID != "":
		return uuid.NullUUID{}, Refuse(CodeInvalidSchema, "the guid %.50q must be a UUID", req.GUID)
	}
	return uuid.NullUUID{UUID: guid, Valid: err == nil}, nil
}

// place gives an imported entry a version number if it has none. It returns the stored version with that number, or nil.
func (s *Service) place(ctx context.Context, state *subjectState, e *Entry) (*Version, error) {
	if e.Number <= 0 {
		entries, err := s.readEntries(ctx, func() ([]store.SubjectVersion, error) { return s.db.VersionsOfSchema(ctx, e.ID) })
		if err != nil {
			return nil, err
		}
		for _, other := range entries {
			if other.Subject == e.Subject && (e.Deleted || !other.Deleted) {
				e.Number, e.Deleted = other.Number, other.Deleted
			}
		}
		if e.Number <= 0 {
			e.Number, err = state.nextVersion()
			return nil, err
		}
	}
	stored, err := s.findVersion(ctx, e.Subject, e.Number, true)
	if stored != nil && stored.ID != e.ID {
		return nil, Refuse(CodeIDMismatch, "version %d of the subject %q has the id %d here, and not %d", e.Number, e.Subject, stored.ID, e.ID)
	}
	return stored, err
}

// claim returns the fingerprint to store an import with, and the status of registry_conflict.
func (l loader) claim(ctx context.Context, req Import, guid uuid.NullUUID, schema *candidate) (fingerprint uuid.UUID, status string, _ error) {
	fingerprint = schema.fingerprint()
	owner, err := l.readVersion(ctx, func() (*store.StoredSchema, error) { return l.db.SchemaByID(ctx, req.ID) })
	switch {
	case err != nil:
		return fingerprint, "", err
	case owner == nil:
	case owner.Type == schema.Type && owner.Text == req.Text && slices.Equal(owner.References, schema.References) &&
		annotations(owner.Metadata, owner.RuleSet) == annotations(schema.Metadata, schema.RuleSet):
		fingerprint = owner.fingerprint // it differs if the release that imported the schema could not parse it
	case schema.numbering.Matters(): // a map and its spelled-out entry have one fingerprint, but other indexes
		stored, err := l.prepareAny(ctx, owner.Schema, true)
		if err != nil || stored.numbering.InText != schema.numbering.InText {
			return fingerprint, "id_taken", err
		}
	}
	conflict, err := read(ctx, l.Service, func() (string, error) {
		return l.db.ImportConflict(ctx, req.ID, guid, fingerprint, req.ReuseDeletedIDs)
	})
	return fingerprint, conflict, err
}

// conflict translates a result of registry_conflict.
func (c Caller) conflict(ctx context.Context, req Import, status string) error {
	switch status {
	case "id_taken":
		where := "here"
		if entries, _ := c.VersionsOfSchema(ctx, req.ID); len(entries) > 0 {
			where = fmt.Sprintf("here, in version %d of %q", entries[0].Number, entries[0].Subject)
		}
		return Refuse(CodeNotPermitted, "the id %d stands for another schema %s; if no record needs that schema, delete it permanently", req.ID, where)
	case "id_deleted":
		return Refuse(CodeNotPermitted, "the id %d stood for another schema here, which was deleted; if no record or running client has that id, use queen schema import --reuse-deleted-ids", req.ID)
	case "guid_taken":
		return Refuse(CodeNotPermitted, "the guid %s stands for another schema here", req.GUID)
	}
	return nil
}
