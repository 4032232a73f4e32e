package database

import (
	"context"
	"errors"
	"slices"

	"queenmq/store"
)

// warnOfNewInstallation reports a likely forgotten or mistyped --database-schema. It cannot
// refuse, because several installations may share a database.
func (db *Server) warnOfNewInstallation(ctx context.Context, before []string) {
	if len(before) > 0 && !slices.Contains(before, db.config.Schema) {
		db.config.Log.WarnContext(ctx, "created a new, empty installation; to use an existing one, set --database-schema",
			"schema", db.config.Schema, "existing", before)
	}
}

// Migrate brings the schema to the version of this binary.
func (db *Server) Migrate(ctx context.Context) error {
	before, err := store.Installations(ctx, db.config)
	if errors.Is(err, store.ErrUnavailable) { // store.Migrate explains other failures better
		return db.annotate(err)
	}
	err = store.Migrate(ctx, db.config)
	if err == nil {
		db.warnOfNewInstallation(ctx, before)
	}
	return db.annotate(err)
}
