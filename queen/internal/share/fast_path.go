package share

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/store"
)

const (
	// fastWritesMax limits the writes of one SQL call. Each takes a slot in PostgreSQL's lock table.
	fastWritesMax = 128
	// fastWaitMax limits the wait for a group's call in flight, whose connection may hang. Calls that overlap
	// skip each other's partitions.
	fastWaitMax = 50 * time.Millisecond
	// bypassDoublings limits the commits for which a partition avoids the fast path after being skipped.
	bypassDoublings = 4
)

type groupKey struct {
	queue int64
	name  string
	kind  store.GroupKind
}

// group has the fast path of a group's partitions in one queue. A call of its own keeps other groups and
// queues from delaying it, and reads the queue and the subscription once.
type group struct {
	groupKey
	partitions int // in memory; guarded by Service.mu
	commits    *groupcommit.Queue[[]*write]
}

// joinGroup returns a group for a new partition. The caller holds mu.
func (svc *Service) joinGroup(key groupKey) *group {
	g := svc.groups[key]
	if g == nil {
		g = &group{groupKey: key}
		g.commits = groupcommit.NewMostlySerial(func(ctx context.Context, requests [][]*write) {
			for writes := range slices.Chunk(withoutRepeatedAcks(slices.Concat(requests...)), fastWritesMax) {
				svc.applyFast(ctx, key, writes)
			}
		}, fastWaitMax)
		svc.groups[key] = g
	}
	g.partitions++
	return g
}

// leaveGroup undoes joinGroup. The caller holds mu.
func (svc *Service) leaveGroup(g *group) {
	g.partitions--
	if g.partitions == 0 {
		delete(svc.groups, g.groupKey)
	}
}

// commit sends writes with those of the group's other requests. It returns an error only if the general function
// would get it too. It prefers an unknown outcome, which the caller must retry.
func (g *group) commit(ctx context.Context, writes []*write) (err error) {
	g.commits.Do(ctx, writes)
	for _, w := range writes {
		if w.unknown {
			return w.fastErr
		}
		err = cmp.Or(err, dbcall.SharedError(w.fastErr))
	}
	return err
}

// withoutRepeatedAcks leaves a write to the general function if it acknowledges a range again.
func withoutRepeatedAcks(writes []*write) []*write {
	seen := make(map[[2]int64]bool, len(writes))
	return slices.DeleteFunc(writes, func(w *write) (repeats bool) {
		for _, a := range w.plan.acks {
			key := [2]int64{w.call.Partition, a.last}
			repeats, seen[key] = repeats || seen[key], true
		}
		return repeats
	})
}

// applyFast makes one SQL call.
func (svc *Service) applyFast(ctx context.Context, key groupKey, writes []*write) {
	log, _ := writes[0].p.view()
	// With one partition, the wait for another broker's lock delays no request that could be served.
	err := callFast(ctx, svc.db, key, log.Queue.Desc.Load().Partitions == 1 && onePartition(writes), writes)
	if slices.ContainsFunc(writes, func(w *write) bool { return w.applied }) {
		svc.metrics.commits.Inc()
	}
	for _, w := range writes {
		w.fastErr, w.unknown = err, errors.Is(err, store.ErrOutcomeUnknown)
		w.p.recordFastPath(w.applied)
		if !w.applied && (w.optional || !w.before.KeyOrder) { // keys cause many skips, and the general call returns the state
			w.p.markStale()
		}
	}
}

func onePartition(writes []*write) bool {
	return !slices.ContainsFunc(writes, func(w *write) bool { return w.p != writes[0].p })
}

// triesFastPath reports whether the fast path will probably serve the partition, judging from memory.
func (p *partition) triesFastPath(acquires bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.state
	if s.Kind != p.kind || p.bypass > 0 || len(s.Available) > 0 || len(s.Retries) > 0 || !s.Due.IsZero() && s.until(s.Due) <= 0 {
		return false
	}
	return !acquires || !s.Paused && p.log.Queue.Desc.Load().Options.MaxLeased == 0
}

// recordFastPath notes whether the fast path has served a write. The cached state does not show every reason
// for a skip, such as a canceled job or another broker's lock.
func (p *partition) recordFastPath(served bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if served {
		p.skips = 0
		return
	}
	p.bypass = 1 << min(p.skips, bypassDoublings)
	p.skips++
}

func (p *partition) markStale() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.staleAt = time.Now()
}

// recordGeneralCall counts a call of the general function against the bypass.
func (p *partition) recordGeneralCall() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bypass = max(p.bypass-1, 0)
}
