package delivery

import (
	"maps"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
)

// SQL refuses the claims of a group that is paused, or has leased as much as its queue allows. Both hold
// for all of the queue's partitions, so one refusal keeps a set from trying the others.

// Intervals under a lease limit.
const (
	limitRecheck = 50 * time.Millisecond // until a waiting pop tries again, unless this broker takes an ack
	holdKept     = time.Second           // after the last refusal
	// A worker that pops right after its ack would always get back the room that it has freed. So once
	// per yieldEvery, one of a set's pops waits until the refused pops of all brokers have tried again.
	yieldEvery = time.Second
	yieldFor   = limitRecheck + 2*popTick
)

// hold keeps a set's pops away from a queue whose lease limit is reached. It binds only the pops that
// arrived before the refused claim began, because another broker may have taken an ack since. Those try
// again one at a time, so that waiting costs the same for any number of them.
type hold struct {
	requested time.Time // when the refused claim began
	open      bool      // one pop may try
	until     time.Time // when it opens by itself
}

// limited records that a claim, which began at requested, has met a queue's lease limit.
func (rs *ReadySet) limited(s *popSet, q *catalog.Queue, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.holds == nil {
		s.holds = map[int64]*hold{}
	}
	if h := s.holds[q.ID]; h == nil || requested.After(h.requested) {
		s.holds[q.ID] = &hold{requested: requested, until: time.Now().Add(limitRecheck)}
	}
	rs.holding[s] = struct{}{}
	rs.holdingCount.Store(int64(len(rs.holding)))
}

// heldFor reports whether a pop must leave a partition alone. The caller holds the lock.
func (s *popSet) heldFor(p *catalog.Partition, arrived time.Time) bool {
	if len(s.holds) == 0 {
		return false
	}
	h := s.holds[p.Queue.ID]
	return h != nil && !h.open && h.requested.After(arrived)
}

// closeHolds keeps the other waiting pops from the queues that one is about to try. The caller holds the lock.
func (s *popSet) closeHolds(taken []*catalog.Partition) {
	if len(s.holds) == 0 {
		return
	}
	for _, p := range taken {
		if h := s.holds[p.Queue.ID]; h != nil && h.open {
			h.open, h.until = false, time.Now().Add(limitRecheck)
		}
	}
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
	return s.key.queue != "" && len(s.ready) > 0 && !s.hasReadyFor(arrived)
}

// openHolds opens the holds that match, and wakes a pop for each. The caller holds the lock.
func (s *popSet) openHolds(match func(*hold) bool) {
	for _, h := range s.holds {
		if !h.open && match(h) {
			h.open = true
			s.wakeOne()
		}
	}
}

// ageHolds opens the holds that are due, and ends the old ones. The caller holds the lock.
func (rs *ReadySet) ageHolds(now time.Time) {
	for s := range rs.holding {
		s.openHolds(func(h *hold) bool { return !h.until.After(now) })
		maps.DeleteFunc(s.holds, func(_ int64, h *hold) bool { return h.open && now.Sub(h.requested) > holdKept })
		if len(s.holds) == 0 {
			delete(rs.holding, s)
		}
	}
	rs.holdingCount.Store(int64(len(rs.holding)))
}

// tried reports the end of an attempt. Where it was not refused, the next waiting pop may try.
func (rs *ReadySet) tried(s *popSet, began time.Time) {
	if rs.holdingCount.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s.openHolds(func(h *hold) bool { return h.requested.Before(began) })
}

// OnSettled reports that a group has fewer messages leased.
func (rs *ReadySet) OnSettled(group string) {
	if rs.holdingCount.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for s := range rs.holding {
		if s.key.group == group {
			s.openHolds(func(*hold) bool { return true })
		}
	}
}

// takeYield reports whether a pop should first wait for yieldFor.
func (rs *ReadySet) takeYield(s *popSet, now time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if now.Before(s.nextYield) {
		return false
	}
	s.nextYield = now.Add(yieldEvery)
	return slices.ContainsFunc(s.queues, func(q *catalog.Queue) bool { return q.Desc.Load().Options.MaxLeased > 0 })
}

// paused drops a queue's ready partitions, after a claim that began at requested has found the group
// paused. Scans omit the queue until the group is resumed, and then find them again.
func (rs *ReadySet) paused(s *popSet, q *catalog.Queue, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.pagedAt.After(requested) || s.rescanAt.After(requested) {
		return // it may have been resumed since, so the next claim decides
	}
	s.removeReady(func(p *catalog.Partition) bool {
		if p.Queue.ID == q.ID {
			delete(s.isReady, p.ID)
			delete(s.signals, p.ID)
		}
		return p.Queue.ID == q.ID
	})
}
