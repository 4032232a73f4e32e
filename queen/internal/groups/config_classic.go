package groups

import (
	"context"
	"math"
	"strconv"
	"time"

	"queenmq/queen/queentype"
)

// clientSessionDefault is the default session.timeout.ms of the Java client and librdkafka.
const clientSessionDefault = 45_000

// A member of a classic group chooses its own session timeout, so these bounds have no group config.
var (
	classicSessionMin = integer("group.min.session.timeout.ms", 6_000, 1, clientSessionDefault,
		"The lowest session.timeout.ms of a member of a classic group.", func(*queentype.GroupSettings, int) {})
	classicSessionMax = integer("group.max.session.timeout.ms", 1_800_000, clientSessionDefault, math.MaxInt32,
		"The highest session.timeout.ms of a member of a classic group.", func(*queentype.GroupSettings, int) {})
)

// cachedBounds holds the cluster's bounds, with the catalog version and ConfigStore.writes from before they were read.
type cachedBounds struct {
	set     configBounds // immutable
	loaded  bool
	version int64
	writes  uint64
}

// ClassicSessionBounds returns group.min.session.timeout.ms and group.max.session.timeout.ms, usually
// from memory. A bound that is not set is zero. If PostgreSQL does not respond within a second, it
// returns the last known bounds together with the error.
func (s *ConfigStore) ClassicSessionBounds(ctx context.Context) (low, high time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	set, err := s.currentBounds(ctx)
	duration := func(k configKey) time.Duration {
		ms, _ := strconv.Atoi(set[k.Name])
		return time.Duration(ms) * time.Millisecond
	}
	return duration(classicSessionMin), duration(classicSessionMax), err
}

func (s *ConfigStore) currentBounds(ctx context.Context) (configBounds, error) {
	version, err := s.cfg.CatalogVersion(ctx)
	s.mu.Lock()
	last, writes := s.bounds, s.writes
	s.mu.Unlock()
	if err != nil || last.loaded && last.version == version && last.writes == writes {
		return last.set, err
	}
	set, err := s.GroupConfigBounds(ctx)
	if err != nil {
		return last.set, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bounds = cachedBounds{set: set, loaded: true, version: version, writes: writes}
	return set, nil
}
