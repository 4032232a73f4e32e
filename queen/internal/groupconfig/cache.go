package groupconfig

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
	reloadAt time.Time               // guarded by Service.mu; no reload starts earlier
}

// Settings returns a group's settings, usually from memory. It sees this broker's changes at
// once, and those of others after the next catalog poll. While PostgreSQL is unavailable, it
// returns the last settings that it read.
func (s *Service) Settings(ctx context.Context, group string) (queentype.GroupSettings, error) {
	s.mu.Lock()
	c := s.cache[group]
	reload := c != nil && c.version != s.cfg.CatalogVersion() && time.Now().After(c.reloadAt)
	if reload {
		c.reloadAt = time.Now().Add(2 * reloadTimeout)
	}
	s.mu.Unlock()
	if c == nil {
		return s.Refresh(ctx, group)
	}
	if reload {
		ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
		defer cancel()
		if settings, err := s.Refresh(ctx, group); err == nil {
			return settings, nil
		}
	}
	return c.settings, nil
}

// Refresh is like Settings, but always reads PostgreSQL.
func (s *Service) Refresh(ctx context.Context, group string) (queentype.GroupSettings, error) {
	s.mu.Lock()
	writes, version := s.writes, s.cfg.CatalogVersion()
	s.mu.Unlock()
	values, err := s.Values(ctx, group)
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

func (s *Service) invalidate(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	delete(s.cache, group)
}

func (s *Service) invalidateAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	clear(s.cache)
}
