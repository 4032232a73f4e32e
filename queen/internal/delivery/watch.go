package delivery

import (
	"time"

	"queenmq/queen/internal/reader"
	"queenmq/store"
)

// watch asks the reader to poll for other brokers' writes to a set that pops wait for.
func (svc *Leases) watch(s *popSet) {
	if svc.brokers.Alone() {
		return
	}
	rs, now := svc.readySet, time.Now()
	rs.mu.Lock()
	if now.Sub(s.scans.followedAt) < reader.FollowFor/3 {
		rs.mu.Unlock()
		return
	}
	queues, positions := s.subscriptions.queues, make([]store.FeedPosition, len(s.subscriptions.queues))
	for i, q := range queues {
		positions[i] = s.scans.positions[q.ID]
	}
	s.scans.followedAt = now
	rs.mu.Unlock()
	for i, q := range queues {
		if p := q.StablePartition(s.key.partition); p != nil {
			svc.reader.Watches.Add(p, now)
		} else { // the set covers all partitions, or names a partition that another broker may yet create
			svc.reader.Follow(q, positions[i])
		}
	}
}

// awaited returns the sets whose next message pops wait for.
func (rs *ReadySet) awaited(now time.Time) (sets []*popSet) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, s := range rs.sets {
		if s.turns.Awaited(now) {
			sets = append(sets, s)
		}
	}
	return sets
}
