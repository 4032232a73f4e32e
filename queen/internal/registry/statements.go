package registry

import (
	"github.com/google/uuid"

	"queenmq/store"
)

var (
	selectSubject         = store.Query[bySubject, subjectState]("registry_subject")
	selectSubjects        = store.Query[subjectPage, Entry]("registry_subjects_from")
	selectSummaries       = store.Query[summaryArgs, summaryRow]("registry_summaries")
	selectSubjectVersions = store.Query[bySubject, Entry]("registry_versions_of_subject")
	selectSchemaVersions  = store.Query[byID, Entry]("registry_versions_of_schema")
	selectVersion         = store.Query[versionRange, versionRow]("registry_version")
	selectVersionByKey    = store.Query[byKey, versionRow]("registry_version_by_key")
	selectSchema          = store.Query[byID, versionRow]("registry_schema")
	selectIDs             = store.Query[byGUID, int32]("registry_ids_of_guid")
	selectReferrers       = store.Query[versionKey, int32]("registry_referrers")
	selectConflict        = store.Query[conflictArgs, string]("registry_conflict")

	addVersion     = store.Query[addArgs, outcome]("registry_add")
	deleteVersions = store.Query[deleteArgs, outcome]("registry_delete")
	skipIDs        = store.Query[struct{}, bool]("registry_skip_ids")
	storeSettings  = store.Query[settingsArgs, outcome]("registry_configure")
)

type (
	bySubject struct{ Subject string }
	byID      struct{ ID int32 }
	byGUID    struct{ GUID uuid.UUID }
)

type subjectPage struct {
	From  string
	Limit int
}

type summaryArgs struct {
	Subjects []string
	IDs      []int32 `db:"ids"`
}

type summaryRow struct {
	Type        string
	Own, Global Settings
}

type versionKey struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

type versionRange struct {
	Subject     string
	First, Last int32
	Deleted     bool
}

type byKey struct {
	Key     uuid.UUID
	Last    int32
	Deleted bool
}

type versionRow struct {
	Entry
	GUID, Fingerprint uuid.UUID
	Document          []byte
}

type conflictArgs struct {
	ID          int32
	GUID        uuid.NullUUID
	Fingerprint uuid.UUID
	Reuse       bool
}

type settingsArgs struct {
	Call      uuid.UUID
	Subject   string
	Revisions []uuid.NullUUID
	Settings  Settings
}

type addArgs struct {
	Call      uuid.UUID
	Subject   string
	Revisions []uuid.NullUUID
	Settings  Settings

	Version                int32
	LookupKey, Fingerprint uuid.UUID
	Document               string
	References             []resolvedReference

	ID             int32
	GUID           uuid.NullUUID
	Deleted, Reuse bool
}

type deleteArgs struct {
	Call      uuid.UUID
	Subject   string
	Revisions []uuid.NullUUID
	Settings  Settings

	First, Last int32
	Permanent   bool
}

// outcome is the result of a write.
type outcome struct {
	Status string
	ID     int32
	GUID   uuid.UUID
}
