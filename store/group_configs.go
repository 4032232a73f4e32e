package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

var (
	groupConfigsSQL           = statement("group_configs")
	groupConfigsAlterSQL      = statement("group_configs_alter")
	groupConfigsListSQL       = statement("group_configs_list")
	groupConfigBoundsSQL      = statement("group_config_bounds")
	groupConfigBoundsAlterSQL = statement("group_config_bounds_alter")
)

// GroupConfigs returns the configs that are set on a group, by name.
func (db *DB) GroupConfigs(ctx context.Context, group string) (map[string]string, error) {
	return only(readRows(ctx, db, db.read, "read group configs", pgx.RowTo[map[string]string], groupConfigsSQL, group))
}

// ConfiguredGroups returns the sorted names of the groups that have configs.
func (db *DB) ConfiguredGroups(ctx context.Context) ([]string, error) {
	return readRows(ctx, db, db.read, "list group configs", pgx.RowTo[string], groupConfigsListSQL)
}

// AlterGroupConfigs removes configs of a group, then sets others, and raises the catalog
// version. Retries with the same call id take effect once. A change of queen.order fails with
// ErrGroupType if the group has unfinished records.
func (db *DB) AlterGroupConfigs(ctx context.Context, call uuid.UUID, group string, set map[string]string, remove []string) error {
	_, err := writeRows(ctx, db, db.admin, "alter group configs", noColumns, groupConfigsAlterSQL, call, group, set, remove)
	return err
}

// GroupConfigBounds returns the cluster-wide bounds of group configs that are set, by name.
func (db *DB) GroupConfigBounds(ctx context.Context) (map[string]string, error) {
	return only(readRows(ctx, db, db.read, "read group config bounds", pgx.RowTo[map[string]string], groupConfigBoundsSQL))
}

// AlterGroupConfigBounds is AlterGroupConfigs for the cluster-wide bounds.
func (db *DB) AlterGroupConfigBounds(ctx context.Context, call uuid.UUID, set map[string]string, remove []string) error {
	_, err := writeRows(ctx, db, db.admin, "alter group config bounds", noColumns, groupConfigBoundsAlterSQL, call, set, remove)
	return err
}
