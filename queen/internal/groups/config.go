package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ConfigStoreConfig holds the dependencies of a ConfigStore. All fields are required.
type ConfigStoreConfig struct {
	DB      *store.DB
	Retrier *dbcall.Retrier
	// CatalogVersion returns, usually from memory, a value that changes with the catalog version
	// and the database epoch.
	CatalogVersion func(context.Context) (int64, error)
	// AwaitBrokers returns once CatalogVersion reflects the committed changes at all other brokers.
	AwaitBrokers func(context.Context)
}

// ConfigStore reads, changes and caches group configs. It is safe for concurrent use.
type ConfigStore struct {
	cfg ConfigStoreConfig

	mu     sync.Mutex
	cache  map[string]*cached // by group id
	bounds cachedBounds
	writes uint64 // the number of changes made through this broker
}

// NewConfigStore returns a ConfigStore with an empty cache.
func NewConfigStore(cfg ConfigStoreConfig) *ConfigStore {
	return &ConfigStore{cfg: cfg, cache: map[string]*cached{}}
}

// removedNames returns the names of the keys that c deletes.
func removedNames(c queentype.GroupConfigChange, keys []configKey) (names []string) {
	for _, k := range keys {
		if c.Replace || slices.Contains(c.Delete, k.Name) {
			names = append(names, k.Name)
		}
	}
	return names
}

// AlterGroupConfigs applies a change. It returns ErrInvalidConfig, and changes nothing, if a name or
// value in Set is invalid. The group need not exist.
func (s *ConfigStore) AlterGroupConfigs(ctx context.Context, group string, c queentype.GroupConfigChange) error {
	stored, err := queentype.StoredGroupName(group)
	if err != nil {
		return err
	}
	limits, err := s.boundsFor(ctx, c.Set)
	if err != nil {
		return err
	}
	set := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		set[name], err = limits.normalize(name, c.Set[name])
		if err != nil {
			return err
		}
	}
	remove := removedNames(c, configKeys)
	if c.ValidateOnly || len(set)+len(remove) == 0 {
		return nil
	}
	defer s.invalidate(group)
	call := uuid.Must(uuid.NewV7())
	err = s.write(ctx, "alter group configs", func(ctx context.Context) error {
		return s.cfg.DB.AlterGroupConfigs(ctx, call, stored, set, remove)
	})
	if errors.Is(err, store.ErrGroupType) {
		return fmt.Errorf("%w: queen.order cannot change while share group %.100q has records that it has fetched and not finished; "+
			"let its consumers finish them and stop, or seek the group", queentype.ErrGroupType, group)
	}
	return err
}

// write commits a change, and waits until it applies at the other brokers.
func (s *ConfigStore) write(ctx context.Context, verb string, call func(context.Context) error) error {
	if err := s.cfg.Retrier.UntilKnown(ctx, call); err != nil {
		return dbcall.Wrap(verb, err)
	}
	s.cfg.AwaitBrokers(ctx)
	return nil
}

// GroupConfigs reads the configs that are set on a group, by name. A value outside the cluster's
// current range is returned as the nearest bound.
func (s *ConfigStore) GroupConfigs(ctx context.Context, group string) (map[string]string, error) {
	stored, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	values, err := s.cfg.DB.GroupConfigs(ctx, stored)
	if err != nil {
		return nil, dbcall.Wrap("read group configs", err)
	}
	limits, err := s.boundsFor(ctx, values)
	if err != nil {
		return nil, err
	}
	limits.clamp(values)
	return values, nil
}

// ConfiguredGroups lists the groups that have configs.
func (s *ConfigStore) ConfiguredGroups(ctx context.Context) ([]string, error) {
	groups, err := s.cfg.DB.ConfiguredGroups(ctx)
	for i, stored := range groups {
		groups[i] = queentype.KafkaGroupID(stored)
	}
	return groups, dbcall.Wrap("list group configs", err)
}
