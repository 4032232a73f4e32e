package delivery

import (
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
)

// SQL refuses the claims of a group that is paused, or has leased as much as its queue allows. Both hold
// for all of the queue's partitions, so one refusal keeps a set from trying the others.

// limitRecheck is how soon waiting pops try again under a lease limit. An ack at this broker ends the wait.
const limitRecheck = 50 * time.Millisecond

// hold keeps a set's pops away from a queue whose lease limit is reached. It binds only the pops that
// arrived before the refused claim began, because another broker may have taken an ack since.
type hold struct{ requested, until time.Time }

// limited records that a claim, which began at requested, has met a queue's lease limit.
func (rs *ReadySet) limited(s *popSet, q *catalog.Queue, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.holds == nil {
		s.holds = map[int64]hold{}
	}
	if requested.After(s.holds[q.ID].requested) {
		s.holds[q.ID] = hold{requested, time.Now().Add(limitRecheck)}
	}
	rs.holding[s] = struct{}{}
	rs.holdingCount.Store(int64(len(rs.holding)))
}

// heldFor reports whether a pop must leave a partition alone. The caller holds the lock.
func (s *popSet) heldFor(p *catalog.Partition, arrived time.Time) bool {
	return len(s.holds) > 0 && s.holds[p.Queue.ID].requested.After(arrived)
}

// hasReadyFor reports whether a pop may try any ready partition. The caller holds the lock.
func (s *popSet) hasReadyFor(arrived time.Time) bool {
	if s.key.queue != "" {
		return len(s.ready) > 0 && !s.heldFor(s.ready[0], arrived)
	}
	return slices.ContainsFunc(s.ready, func(p *catalog.Partition) bool { return !s.heldFor(p, arrived) })
}

// saturated reports whether a scan could only add to the partitions that a pop must leave alone.
func (rs *ReadySet) saturated(s *popSet, arrived time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return len(s.ready) > 0 && !s.hasReadyFor(arrived) && (s.key.queue != "" || len(s.ready) >= readyLow)
}

// endHolds ends the holds that match, and wakes a pop for each of their sets. The caller holds the lock.
func (rs *ReadySet) endHolds(match func(*popSet, hold) bool) {
	for s := range rs.holding {
		before := len(s.holds)
		for queue, h := range s.holds {
			if match(s, h) {
				delete(s.holds, queue)
			}
		}
		if len(s.holds) < before {
			s.wakeOne()
		}
		if len(s.holds) == 0 {
			delete(rs.holding, s)
		}
	}
	rs.holdingCount.Store(int64(len(rs.holding)))
}

// OnSettled reports that a group has fewer messages leased.
func (rs *ReadySet) OnSettled(group string) {
	if rs.holdingCount.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.endHolds(func(s *popSet, _ hold) bool { return s.key.group == group })
}

// paused drops a queue's ready partitions, after a claim that began at requested has found the group
// paused. Scans omit the queue until the group is resumed, and then find them again.
func (rs *ReadySet) paused(s *popSet, q *catalog.Queue, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.pagedAt.After(requested) || s.rescanAt.After(requested) {
		return // it may have been resumed since, so the next claim decides
	}
	s.ready = slices.DeleteFunc(s.ready, func(p *catalog.Partition) bool {
		if p.Queue.ID == q.ID {
			delete(s.isReady, p.ID)
			delete(s.signals, p.ID)
		}
		return p.Queue.ID == q.ID
	})
}
