package store

import (
	"context"
	"encoding/json"

	"github.com/google/uuid"
)

// SubjectVersion names a version of a subject in the schema registry.
type SubjectVersion struct {
	Subject string
	Number  int32 `db:"version"`
	ID      int32 // of its schema
	Deleted bool  // soft-deleted
}

// StoredSchema is a version with its schema.
type StoredSchema struct {
	SubjectVersion
	GUID, Fingerprint uuid.UUID
	Document          []byte
}

// SubjectSettings has the settings of a subject and those of the whole registry.
type SubjectSettings struct{ Own, Global json.RawMessage }

// SubjectState is what a change to a subject starts from.
type SubjectState struct {
	SubjectSettings
	Revisions []uuid.NullUUID // of the subject and of the global settings
	Last      int32           // the highest version, also if it is soft-deleted, or 0
}

// SubjectState returns the state of a subject, which need not exist.
func (db *DB) SubjectState(ctx context.Context, subject string) (SubjectState, error) {
	return only(query[SubjectState](ctx, db, registrySubjectSQL, namedArgs{{"subject", subject}}))
}

// SubjectsFrom returns the latest version of up to limit subjects, by name. That version is soft-deleted only if all are.
func (db *DB) SubjectsFrom(ctx context.Context, from string, limit int) ([]SubjectVersion, error) {
	return query[SubjectVersion](ctx, db, registrySubjectsFromSQL, namedArgs{{"from", from}, {"limit", limit}})
}

// SubjectSummary has the settings of a subject, and the type of one of its schemas.
type SubjectSummary struct {
	SubjectSettings
	Type string
}

// SubjectSummaries returns a summary for each pair of a subject and a schema id.
func (db *DB) SubjectSummaries(ctx context.Context, subjects []string, ids []int32) ([]SubjectSummary, error) {
	return query[SubjectSummary](ctx, db, registrySummariesSQL, namedArgs{{"subjects", subjects}, {"ids", ids}})
}

// VersionsOfSubjects returns all versions of the subjects, by subject and number.
func (db *DB) VersionsOfSubjects(ctx context.Context, subjects []string) ([]SubjectVersion, error) {
	return query[SubjectVersion](ctx, db, registryVersionsOfSubjectsSQL, namedArgs{{"subjects", subjects}})
}

// VersionsOfSchema returns the versions that have a schema, in any order.
func (db *DB) VersionsOfSchema(ctx context.Context, id int32) ([]SubjectVersion, error) {
	return query[SubjectVersion](ctx, db, registryVersionsOfSchemaSQL, namedArgs{{"id", id}})
}

// SmallVersions returns those of the pairs of a subject and a version whose documents have at most bytesMax.
func (db *DB) SmallVersions(ctx context.Context, subjects []string, versions []int32, bytesMax int) ([]StoredSchema, error) {
	return query[StoredSchema](ctx, db, registrySmallVersionsSQL, namedArgs{{"subjects", subjects}, {"versions", versions}, {"bytes", bytesMax}})
}

// NewestVersion returns a subject's newest version from first to last, or nil. deleted includes soft-deleted versions.
func (db *DB) NewestVersion(ctx context.Context, subject string, first, last int32, deleted bool) (*StoredSchema, error) {
	return db.findSchema(ctx, registryVersionSQL, namedArgs{{"subject", subject}, {"first", first}, {"last", last}, {"deleted", deleted}})
}

// VersionByKey is NewestVersion for the versions that have a lookup key.
func (db *DB) VersionByKey(ctx context.Context, key uuid.UUID, last int32, deleted bool) (*StoredSchema, error) {
	return db.findSchema(ctx, registryVersionByKeySQL, namedArgs{{"key", key}, {"last", last}, {"deleted", deleted}})
}

// SchemaByID returns a schema with any one of its versions, or nil.
func (db *DB) SchemaByID(ctx context.Context, id int32) (*StoredSchema, error) {
	return db.findSchema(ctx, registrySchemaSQL, namedArgs{{"id", id}})
}

func (db *DB) findSchema(ctx context.Context, s *sqlStatement, args namedArgs) (*StoredSchema, error) {
	rows, err := query[StoredSchema](ctx, db, s, args)
	if len(rows) == 0 {
		return nil, err
	}
	return &rows[0], nil
}

// SchemaIDs returns the ids of the schemas that have a GUID.
func (db *DB) SchemaIDs(ctx context.Context, guid uuid.UUID) ([]int32, error) {
	return query[int32](ctx, db, registryIDsOfGUIDSQL, namedArgs{{"guid", guid}})
}

// SchemaReferrers returns the ids of the live schemas that refer to a version.
func (db *DB) SchemaReferrers(ctx context.Context, subject string, version int32) ([]int32, error) {
	return query[int32](ctx, db, registryReferrersSQL, namedArgs{{"subject", subject}, {"version", version}})
}

// SubjectUsers lists the subjects that refer to a subject, directly or through others.
type SubjectUsers struct {
	Subject string
	Users   []string
}

// SubjectUsers returns the users of those of the subjects that have any.
func (db *DB) SubjectUsers(ctx context.Context, subjects []string) ([]SubjectUsers, error) {
	return query[SubjectUsers](ctx, db, registryUsersSQL, namedArgs{{"subjects", subjects}})
}

// ImportConflict returns the status with which AddSchema would refuse an imported id or GUID, or an empty string.
func (db *DB) ImportConflict(ctx context.Context, id int32, guid uuid.NullUUID, fingerprint uuid.UUID, reuse bool) (string, error) {
	return only(query[string](ctx, db, registryConflictSQL, namedArgs{{"id", id}, {"guid", guid}, {"fingerprint", fingerprint}, {"reuse", reuse}}))
}

// SubjectChange is what each write to a subject has. A retry with the same Call returns the first attempt's result.
type SubjectChange struct {
	Call      uuid.UUID
	Subject   string
	Revisions []uuid.NullUUID // of the SubjectState that the change starts from
	Settings  json.RawMessage // replace the subject's own
}

// SubjectChanged is the result of a SubjectChange.
type SubjectChanged struct {
	Status string // "stale" if another write came first
	ID     int32
	GUID   uuid.UUID
}

// ConfigureSubject only stores the settings of a change.
func (db *DB) ConfigureSubject(ctx context.Context, c SubjectChange) (SubjectChanged, error) {
	return only(query[SubjectChanged](ctx, db, registryConfigureSQL, namedArgs{
		{"call", c.Call}, {"subject", c.Subject}, {"revisions", c.Revisions}, {"settings", c.Settings},
	}))
}

// NewSchema holds the parameters of registry_add. That function's SQL file describes them.
type NewSchema struct {
	SubjectChange

	Version                int32
	LookupKey, Fingerprint uuid.UUID
	Document               string
	References             json.RawMessage

	ID             int32
	GUID           uuid.NullUUID
	Deleted, Reuse bool
}

// AddSchema adds a version to a subject.
func (db *DB) AddSchema(ctx context.Context, c *NewSchema) (SubjectChanged, error) {
	return only(query[SubjectChanged](ctx, db, registryAddSQL, namedArgs{
		{"call", c.Call},
		{"subject", c.Subject},
		{"revisions", c.Revisions},
		{"settings", c.Settings},
		{"version", c.Version},
		{"lookup_key", c.LookupKey},
		{"fingerprint", c.Fingerprint},
		{"document", c.Document},
		{"references", c.References},
		{"id", c.ID},
		{"guid", c.GUID},
		{"deleted", c.Deleted},
		{"reuse", c.Reuse},
	}))
}

// DeleteSchemas deletes a subject's versions from first to last.
func (db *DB) DeleteSchemas(ctx context.Context, c SubjectChange, first, last int32, permanent bool) (SubjectChanged, error) {
	return only(query[SubjectChanged](ctx, db, registryDeleteSQL, namedArgs{
		{"call", c.Call},
		{"subject", c.Subject},
		{"revisions", c.Revisions},
		{"settings", c.Settings},
		{"first", first},
		{"last", last},
		{"permanent", permanent},
	}))
}

// SkipSchemaIDs leaves the low ids to another registry, as the import of a schema does. It is idempotent.
func (db *DB) SkipSchemaIDs(ctx context.Context) error {
	_, err := query[struct{}](ctx, db, registrySkipIDsSQL, nil)
	return err
}
