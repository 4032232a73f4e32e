package schedule

import "time"

// A set holds only the front of a large backlog. PostgreSQL has the rest, and scans bring it in, oldest first.

// ReadyMax is the number of ready partitions above which a scan waits.
const ReadyMax = 10_000

// Pacing of scans.
const (
	ScanPauseFactor = 20 // ratio of the pause between scans to their cost
	ScanIntervalMax = 10 * time.Second
)

// limits are numbers of partitions in one set.
type limits struct {
	rescan   int // with fewer ready, a set that has dropped a partition is scanned again at once
	written  int // from so many ready on, a written partition is dropped, so that it overtakes no older one
	nextPage int // with fewer ready, a scan continues at once
	served   int // from so many ready on, a partition that has had its turn is dropped; with more, a scan waits
	held     int // so many of a queue with a hold fit into a full set
	deferred int // from so many with a deadline on, only the set's own leases get one
}

var defaultLimits = limits{rescan: 1000, written: 4000, nextPage: 5000, served: ReadyMax, held: 100, deferred: 50_000}

// Scans is the state of the caller's scans for a set.
type Scans struct {
	Paging  bool      // a scan has more pages
	PagedAt time.Time // when the last page was read

	// Of the last complete scan:
	Began time.Time
	Drops uint64 // the result of Set.Drops when it began
	Cost  time.Duration
}

// Interval returns the time between scans: at least every, and longer if they are costly.
func (sc Scans) Interval(every time.Duration) time.Duration {
	return max(every, min(ScanPauseFactor*sc.Cost, ScanIntervalMax))
}

// Recent reports whether a page was read so recently that a List may pass over the set without another.
func (sc Scans) Recent(every time.Duration, now time.Time) bool {
	return now.Sub(sc.PagedAt) < 2*sc.Interval(every)
}

// Drops returns how often the set has left partitions to a later scan.
func (s *Set[T]) Drops() uint64 { return s.drops }

// Complete reports whether the set holds all that the last scan found or that was reported since.
func (s *Set[T]) Complete(scans Scans) bool { return !scans.Paging && s.drops == scans.Drops }

// Fresh reports whether the last scan was complete and recent enough for a pop to park.
func (s *Set[T]) Fresh(scans Scans, every time.Duration, now time.Time) bool {
	return s.Complete(scans) && now.Sub(scans.Began) < 2*scans.Interval(every)
}

// NeedsPage reports whether the background should read the next page of a scan. It does so for an awaited set.
// It also does for pops that always find a partition, which would otherwise starve those that are not in memory.
// newQueues means that the catalog has changed since the last scan.
func (s *Set[T]) NeedsPage(scans Scans, every time.Duration, newQueues bool, now time.Time) bool {
	limits, pause, ready := &s.scheduler.limits, now.Sub(scans.Began), s.unheld()
	busy := !s.selection.OnePartition && (s.servedAt.After(scans.PagedAt) || s.Ready() > 0 && s.usedAt.After(scans.PagedAt))
	switch {
	case !s.Awaited(now) && !busy, ready > limits.served:
		return false
	case s.hasEnoughForRate() && now.Sub(scans.PagedAt) < ScanIntervalMax:
		return false
	case scans.Paging:
		return ready < limits.nextPage || now.Sub(scans.PagedAt) >= every
	case !s.Complete(scans) && ready < limits.rescan:
		return true
	case newQueues && s.Awaited(now):
		return pause >= scans.Interval(0)
	}
	return pause >= scans.Interval(every)
}

// Paged reports that a page of a scan was read.
func (s *Set[T]) Paged() { s.servedSincePage = 0 }

// hasEnoughForRate reports whether a rate serves the ready partitions so slowly that a page would hardly change who is next.
func (s *Set[T]) hasEnoughForRate() bool {
	if s.selection.ByLabel || s.Ready() < s.scheduler.limits.held || s.servedSincePage >= s.Ready()/10 {
		return false
	}
	for _, h := range s.holds {
		return h.rate
	}
	return false
}

// ScanEnded reports a complete scan. A partition with a deadline that it has not confirmed was
// finished through another broker, or waits for so long that a later scan finds it in time.
func (s *Set[T]) ScanEnded(began, now time.Time) {
	if s.selection.OnePartition { // its scan may leave the question to the claim
		return
	}
	for _, e := range s.where(func(e *entry[T]) bool { return e.state.hasDeadline() && e.seenAt.Before(began) }) {
		if e.written {
			s.signal(e, s.scheduler.limits.served, now)
		} else {
			e.move(absent)
		}
	}
}

// A selection by label has one set for several queues. The backlog of a queue at its lease limit drains
// slowly while pops are idle, so it must neither fill that set nor delay its scans.

func (s *Set[T]) heldBesideOthers(queue int64) bool {
	return s.selection.ByLabel && s.holds[queue] != nil
}

func (s *Set[T]) readyIn(queue int64) int {
	if entries := s.ready[queue]; entries != nil {
		return entries.Len()
	}
	return 0
}

// unheld returns the number of ready partitions that count against the limits.
func (s *Set[T]) unheld() int {
	n := s.Ready()
	for queue := range s.holds {
		if s.heldBesideOthers(queue) {
			n -= s.readyIn(queue)
		}
	}
	return n
}

// hasRoom reports whether another partition of a queue fits under a limit.
func (s *Set[T]) hasRoom(queue int64, limit int) bool {
	switch {
	case s.Ready() < limit:
		return true
	case s.heldBesideOthers(queue):
		return s.readyIn(queue) < s.scheduler.limits.held
	}
	return s.unheld() < limit
}

// PageQueue reports whether a page should read a queue. It should not if the queue has a hold and no room, so
// that the scan can end. A later scan then resumes the queue. Neither scan sees all of it, so both count as a drop.
func (s *Set[T]) PageQueue(queue int64, resumed bool) (read bool) {
	read = !s.heldBesideOthers(queue) || s.hasRoom(queue, s.scheduler.limits.served+1)
	if resumed || !read {
		s.drops++
	}
	return read
}
