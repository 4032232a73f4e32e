package store

import (
	"context"

	"github.com/google/uuid"
)

// GroupConfigs returns the configs that are set on a group, by name.
func (db *DB) GroupConfigs(ctx context.Context, group string) (map[string]string, error) {
	return only(Query[map[string]string](ctx, db, groupConfigsSQL, Args{{"group", group}}))
}

// ConfiguredGroups returns the sorted names of the groups that have configs.
func (db *DB) ConfiguredGroups(ctx context.Context) ([]string, error) {
	return Query[string](ctx, db, groupConfigsListSQL, nil)
}

// AlterGroupConfigs removes configs of a group, then sets others, and raises the catalog
// version. Retries with the same call id take effect once. A change of queen.order fails with
// ErrGroupType if the group has unfinished records.
func (db *DB) AlterGroupConfigs(ctx context.Context, call uuid.UUID, group string, set map[string]string, remove []string) error {
	_, err := Query[struct{}](ctx, db, groupConfigsAlterSQL, Args{{"call", call}, {"group", group}, {"set", set}, {"delete", remove}})
	return err
}

// GroupConfigBounds returns the cluster-wide bounds of group configs that are set, by name.
func (db *DB) GroupConfigBounds(ctx context.Context) (map[string]string, error) {
	return only(Query[map[string]string](ctx, db, groupConfigBoundsSQL, nil))
}

// AlterGroupConfigBounds is AlterGroupConfigs for the cluster-wide bounds.
func (db *DB) AlterGroupConfigBounds(ctx context.Context, call uuid.UUID, set map[string]string, remove []string) error {
	_, err := Query[struct{}](ctx, db, groupConfigBoundsAlterSQL, Args{{"call", call}, {"set", set}, {"delete", remove}})
	return err
}
