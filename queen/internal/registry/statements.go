package registry

import (
	"github.com/google/uuid"
)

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

type versionRow struct {
	Entry
	GUID, Fingerprint uuid.UUID
	Document          []byte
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

// outcome is the result of a write.
type outcome struct {
	Status string
	ID     int32
	GUID   uuid.UUID
}
