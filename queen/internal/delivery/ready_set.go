package delivery

import (
	"container/list"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/queentype"
)

// popSetsMax limits the different selections that can have pops in progress at once.
const popSetsMax = 20_000

// The types of package schedule, for the catalog's partitions.
type (
	turns   = schedule.Set[*catalog.Partition]
	attempt = schedule.Attempt[*catalog.Partition]
)

// ReadySet tracks, per selection, the partitions that probably have messages to claim. It wraps the pure state machine
// of package schedule with a lock and a clock, and reports events to it. Database scans, which pops share, find the
// changes that were not reported, such as other brokers' writes. Writes are reported after they commit, and a pop
// checks for ready partitions and parks under one lock, so no wake-up is lost.
type ReadySet struct {
	started chan struct{} // capacity 1; wakes Run when a set is added

	scanSetsMax int // immutable
	scanPageMax int // immutable

	count   atomic.Int64 // len(sets), readable without the lock
	holding atomic.Bool  // scheduler.Holding(), readable without the lock

	mu        sync.Mutex
	scheduler *schedule.Scheduler[*catalog.Partition]
	sets      map[popKey]*popSet
	byTarget  map[target]map[*popSet]struct{} // selections by label are listed under the zero target
}

// popSet is the state of one selection. Its mutable fields are guarded by ReadySet.mu.
type popSet struct {
	key      popKey
	scanning chan struct{} // capacity 1; held by the pop that is scanning or checking the subscriptions

	turns         *turns
	pops          list.List // a popStart for each pop in progress, oldest first
	scans         scanState
	subscriptions subscriptionState
}

// NewReadySet returns an empty ReadySet.
func NewReadySet() *ReadySet {
	return &ReadySet{
		started: make(chan struct{}, 1), scanSetsMax: scanSetsMax, scanPageMax: scanPageMax,
		scheduler: schedule.New(func(p *catalog.Partition) (id, queue int64) { return p.ID, p.Queue.ID }),
		sets:      map[popKey]*popSet{}, byTarget: map[target]map[*popSet]struct{}{},
	}
}

// update runs f under the lock, and then wakes the parked pops that the scheduler has chosen as a result.
func (rs *ReadySet) update(f func(now time.Time)) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	f(time.Now())
	for _, p := range rs.scheduler.TakeWoken() {
		select {
		case p.Wake() <- struct{}{}:
		default: // another of its sets has woken the request already
		}
	}
	rs.holding.Store(rs.scheduler.Holding())
}

// enter finds or creates a selection's set, and adds start to its list of pops. The set stays in memory until the
// caller removes the returned element. enter returns ErrOverloaded if too many sets are in use. The caller holds the lock.
func (rs *ReadySet) enter(key popKey, start popStart) (*popSet, *list.Element, error) {
	s := rs.sets[key]
	if s == nil {
		if len(rs.sets) >= popSetsMax {
			rs.evict()
		}
		if len(rs.sets) >= popSetsMax {
			return nil, nil, fmt.Errorf("%w: %d combinations of queue and group are already being popped; retry later", queentype.ErrOverloaded, len(rs.sets))
		}
		s = rs.add(key)
	}
	return s, s.pops.PushBack(start), nil
}

// add creates a set. The caller holds the lock.
func (rs *ReadySet) add(key popKey) *popSet {
	s := &popSet{key: key, scanning: make(chan struct{}, 1), turns: rs.scheduler.NewSet(schedule.Selection{
		Group: key.group, ByLabel: key.queue == "", OnePartition: key.partition != "", Unordered: locksRecords(key.kind()),
	})}
	rs.sets[key] = s
	rs.count.Add(1)
	if rs.byTarget[key.target()] == nil {
		rs.byTarget[key.target()] = map[*popSet]struct{}{}
	}
	rs.byTarget[key.target()][s] = struct{}{}
	select {
	case rs.started <- struct{}{}:
	default:
	}
	return s
}

// evict drops one unused set, if there is any. The caller holds the lock.
func (rs *ReadySet) evict() {
	for _, s := range rs.sets {
		if s.pops.Len() == 0 {
			rs.drop(s)
			return
		}
	}
}

// drop removes a set that has no pop. The caller holds the lock.
func (rs *ReadySet) drop(s *popSet) {
	delete(rs.sets, s.key)
	rs.count.Add(-1)
	delete(rs.byTarget[s.key.target()], s)
	if len(rs.byTarget[s.key.target()]) == 0 {
		delete(rs.byTarget, s.key.target())
	}
	s.turns.Close()
}

// eachCovering calls f for the sets whose selections include a partition. The caller holds the lock.
func (rs *ReadySet) eachCovering(p *catalog.Partition, f func(*popSet)) {
	queue := p.Queue.Name()
	for _, t := range [...]target{{queue, ""}, {queue, p.Name}, {}} {
		for s := range rs.byTarget[t] {
			if s.key.covers(p) {
				f(s)
			}
		}
	}
}

// OnWrite reports a committed write to a partition.
func (rs *ReadySet) OnWrite(p *catalog.Partition) {
	if rs.count.Load() == 0 {
		return
	}
	rs.update(func(now time.Time) {
		rs.eachCovering(p, func(s *popSet) { s.turns.Written(p, now) })
	})
}

// OnOffsetMoved reports that a group's offset was set, which voids its lease on the partition.
func (rs *ReadySet) OnOffsetMoved(group string, p *catalog.Partition) {
	if rs.count.Load() == 0 {
		return
	}
	rs.update(func(now time.Time) {
		rs.scheduler.LeaseEnded(group, p.ID, true, 0, now)
		rs.eachCovering(p, func(s *popSet) {
			if s.key.group == group {
				s.turns.Written(p, now)
			}
		})
	})
}

// OnSettled reports that a group has fewer messages leased, so pops that a lease limit has refused may try again.
func (rs *ReadySet) OnSettled(group string) {
	if rs.holding.Load() {
		rs.update(func(time.Time) { rs.scheduler.Settled(group) })
	}
}

// released reports that a group's lease on a partition was undone.
func (rs *ReadySet) released(group string, id int64) {
	rs.update(func(now time.Time) { rs.scheduler.LeaseEnded(group, id, true, 0, now) })
}

// acked reports that an ack has ended a group's lease on a partition. next is the group's new committed offset, and
// delay is the time until it may claim the partition again.
func (rs *ReadySet) acked(group string, id, next int64, delay time.Duration) {
	if rs.count.Load() == 0 {
		return
	}
	rs.update(func(now time.Time) {
		p, end, ok := rs.scheduler.Leased(group, id)
		rs.scheduler.LeaseEnded(group, id, ok && hasMore(p, next, end), delay, now)
	})
}

// hasMore reports whether a partition probably has messages at or after the offset next. end is the log end offset that
// a query last saw, or 0. It is needed because the cached watermarks may lack other brokers' writes.
func hasMore(p *catalog.Partition, next, end int64) bool {
	m := p.Watermarks()
	return next < end || m.Known && next < m.Next || !m.Known && end == 0
}
