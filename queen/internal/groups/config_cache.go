package groups

import (
	"context"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

const (
	// cachedMax limits the groups in the cache. At the limit, a random one is evicted.
	cachedMax = 20_000
	// reloadTimeout limits the wait for PostgreSQL when older settings are at hand.
	reloadTimeout = time.Second
)

// cached holds the settings of one group.
type cached struct {
	settings queentype.GroupSettings // immutable
	version  int64                   // immutable; the catalog version before they were read
	reloadAt time.Time               // guarded by ConfigStore.mu; after a failure, GroupSettings does not reload earlier
}

// GroupSettings is like Current, but returns the last settings that it read while PostgreSQL is
// unavailable or slow. Heartbeats use it, because they must not fail for that reason.
func (s *ConfigStore) GroupSettings(ctx context.Context, group string) (queentype.GroupSettings, error) {
	s.mu.Lock()
	c := s.cache[group]
	failedRecently := c != nil && time.Now().Before(c.reloadAt)
	s.mu.Unlock()
	if c == nil {
		return s.Current(ctx, group)
	}
	if failedRecently {
		return c.settings, nil
	}
	reload, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	if settings, err := s.Current(reload, group); err == nil {
		return settings, nil
	}
	if ctx.Err() != nil { // the caller has left, which says nothing about PostgreSQL
		return c.settings, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.reloadAt = time.Now().Add(reloadTimeout)
	return c.settings, nil
}

// Current returns a group's settings, usually from memory. They include every change that has
// returned at any broker. It fails if they may have changed and cannot be read.
func (s *ConfigStore) Current(ctx context.Context, group string) (queentype.GroupSettings, error) {
	version, err := s.cfg.CatalogVersion(ctx)
	if err != nil {
		return queentype.GroupSettings{}, err
	}
	s.mu.Lock()
	c, writes := s.cache[group], s.writes
	s.mu.Unlock()
	if c != nil && c.version == version {
		return c.settings, nil
	}
	values, err := s.GroupConfigs(ctx, group)
	if err != nil {
		return queentype.GroupSettings{}, err
	}
	settings := settingsOf(values)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writes != writes { // the values may predate that write
		delete(s.cache, group)
		return settings, nil
	}
	for other := range s.cache {
		if len(s.cache) < cachedMax {
			break
		}
		delete(s.cache, other)
	}
	s.cache[strings.Clone(group)] = &cached{settings: settings, version: version}
	return settings, nil
}

func (s *ConfigStore) invalidate(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	delete(s.cache, group)
}

func (s *ConfigStore) invalidateAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	clear(s.cache)
}
