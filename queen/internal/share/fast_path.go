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
	// fastWaitMax limits how long a group's next call waits for its call in flight, whose connection may hang.
	// Overlapping calls are safe, because each skips the partitions that the other has locked.
	fastWaitMax = 50 * time.Millisecond
	// After the fast path skips a partition, the partition's next commits go straight to share_apply. Their number
	// doubles with each consecutive skip, at most bypassDoublings times.
	bypassDoublings = 4
)

type groupKey struct {
	queue int64
	name  string
	kind  store.GroupKind
}

// group batches the fast-path writes of one consumer group in one queue. Each group makes its own SQL calls, so other
// groups and queues cannot delay it, and a call reads the queue and the subscription only once.
type group struct {
	groupKey
	partitions int // how many of its partitions are in memory; guarded by RecordLocks.mu
	commits    *groupcommit.Queue[[]*write]
	rate       rateGate
}

// joinGroup finds or creates the group of a new partition, and counts the partition. The caller holds mu.
func (svc *RecordLocks) joinGroup(key groupKey) *group {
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
func (svc *RecordLocks) leaveGroup(g *group) {
	g.partitions--
	if g.partitions == 0 {
		delete(svc.groups, g.groupKey)
	}
}

// commit sends writes on the fast path, together with the writes of the group's other requests. It returns an error
// only if share_apply would fail in the same way. An unknown outcome takes precedence over other errors, because the
// caller must retry it.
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

// withoutRepeatedAcks drops each write that acknowledges a range which the call already acknowledges. A dropped write
// counts as skipped by the fast path.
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

// applyFast makes one SQL call, and records in each partition whether its write was skipped.
func (svc *RecordLocks) applyFast(ctx context.Context, key groupKey, writes []*write) {
	log, _ := writes[0].p.view()
	// The call waits for another broker's lock only if the queue has a single partition. Waiting then delays no request
	// that could have been served.
	queue := log.Queue.Desc.Load()
	err := callFast(ctx, svc.db, key, queue.Partitions == 1 && mayWait(writes), queue.Options.HasRates(), writes)
	if slices.ContainsFunc(writes, func(w *write) bool { return w.applied }) {
		svc.metrics.commits.Inc()
	}
	for _, w := range writes {
		w.fastErr, w.unknown = err, errors.Is(err, store.ErrOutcomeUnknown)
		w.p.recordFastPath(w.applied)
		// A skip suggests that the cached state is out of date. With order by key, however, skips are routine, and the
		// call of share_apply that follows returns the state anyway. No such call follows an optional write.
		if !w.applied && (w.optional || !w.before.KeyOrder) {
			w.p.markStale()
		}
	}
}

// mayWait reports whether all writes are for one partition, and none of them has an extra operation.
func mayWait(writes []*write) bool {
	return !slices.ContainsFunc(writes, func(w *write) bool {
		return w.p != writes[0].p || slices.ContainsFunc(w.ops, (*operation).isExtra)
	})
}

// triesFastPath reports whether the fast path will probably serve the partition, judging from memory.
func (p *partition) triesFastPath(acquires bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.state
	switch {
	case s.Kind != p.kind:
		// The group is not known to have a subscription of this kind.
		return false
	case p.bypass > 0:
		// The fast path has recently skipped the partition.
		return false
	case len(s.Available) > 0, len(s.Retries) > 0, s.isDue():
		// Only share_apply expires locks and delivers records again.
		return false
	case acquires:
		// A pause or a limit restricts acquisitions, but not acks. Only share_apply grants a part of a want.
		_, atRate := p.group.rate.wait()
		return !s.Paused && !atRate && p.log.Queue.Desc.Load().Options.MaxLeased == 0
	default:
		return true
	}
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

// recordGeneralCall notes a call of share_apply, which brings the partition one commit closer to trying the fast path
// again.
func (p *partition) recordGeneralCall() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bypass = max(p.bypass-1, 0)
}
