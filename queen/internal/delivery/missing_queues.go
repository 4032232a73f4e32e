package delivery

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/queentype"
)

// missingFor is how long a queue counts as missing without another query. A busy worker lists it in each pop.
const missingFor = time.Second

// missingQueues holds the names that recent queries have not found.
type missingQueues struct {
	mu    sync.Mutex
	names map[string]bool // guarded by mu
	since time.Time       // guarded by mu; when names was emptied
}

// MissingQueues returns those of the names that no queue has, sorted. It may omit some after an error, because it only
// adds a hint to the response of a pop.
func (svc *Leases) MissingQueues(ctx context.Context, names []string) (missing []string) {
	var unknown []queentype.QueueRef
	for _, name := range names {
		switch ref := (queentype.QueueRef{Name: name}); {
		case svc.catalog.Cached(ref) != nil:
		case svc.missing.has(name):
			missing = append(missing, name)
		default:
			unknown = append(unknown, ref)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	queues, _ := svc.catalog.LookUp(ctx, unknown)
	for i, q := range queues {
		if q == nil {
			svc.missing.add(unknown[i].Name)
			missing = append(missing, unknown[i].Name)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

func (m *missingQueues) has(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.names[name] && time.Since(m.since) < missingFor
}

func (m *missingQueues) add(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.since) >= missingFor {
		m.names, m.since = map[string]bool{}, time.Now()
	}
	m.names[name] = true
}
