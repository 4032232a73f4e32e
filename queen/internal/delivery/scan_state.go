package delivery

import (
	"maps"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
	"queenmq/store"
)

// scanState is what a set knows from its scans. It is guarded by ReadySet.mu.
type scanState struct {
	complete scanStart     // the start of the last complete scan
	cost     time.Duration // the estimated cost of that scan
	partial  *partialScan  // nil unless a scan has more pages
	pagedAt  time.Time     // when the last page was read
	rescanAt time.Time     // when Rescan was last called; a scan that began earlier is out of date
	// suspended has, by queue, the progress of the scans that a lease limit has interrupted.
	suspended map[int64]store.ScanCursor
	// positions has, by queue, the position in the feed of written partitions from which watch follows the writes since
	// the last scan.
	positions  map[int64]store.FeedPosition
	followedAt time.Time // when watch last asked the reader to poll for this set
}

// scanStart records the conditions at the start of a scan, which later show whether its result is still valid.
type scanStart struct {
	at             time.Time
	catalogVersion int64
	ownChanges     int64               // this broker's count of queue changes
	sole           store.Registrations // nonzero if this was the only broker
	drops          uint64              // how often the set had left partitions to a later scan
}

// partialScan is a scan that has more pages. It is immutable, so concurrent readers of a page do not
// disturb each other.
type partialScan struct {
	start scanStart
	cost  time.Duration
	rest  []queueScan
}

// queueScan is the progress of a scan in one queue.
type queueScan struct {
	queue  *catalog.Queue
	cursor store.ScanCursor
}

func (sc *scanState) summary() schedule.Scans {
	return schedule.Scans{Paging: sc.partial != nil, PagedAt: sc.pagedAt, Began: sc.complete.at, Drops: sc.complete.drops, Cost: sc.cost}
}

func (sc *scanState) restart() { sc.complete, sc.partial, sc.suspended = scanStart{}, nil, nil }

// record stores a scan's progress after a page, and reports whether the scan is complete. It ignores the page if a
// concurrent call has already recorded it, or if the scan must start again.
func (sc *scanState) record(page *setPage, began time.Time, cost time.Duration) (complete bool) {
	sc.pagedAt = began
	if sc.partial != page.continued || sc.rescanAt.After(page.start.at) {
		return false
	}
	if page.continued == nil {
		sc.positions = page.positions
	} else {
		cost += page.continued.cost
		maps.Copy(sc.positions, page.positions)
	}
	if page.rest != nil {
		sc.partial = &partialScan{page.start, cost, page.rest}
		return false
	}
	sc.partial, sc.cost = nil, cost
	if page.start.at.After(sc.complete.at) {
		sc.complete = page.start
	}
	return true
}

// queuesToRead returns the queues of a page, without those that the scheduler leaves to a later scan.
func (rs *ReadySet) queuesToRead(page *setPage) (queues []queueScan) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	sc := &page.set.scans
	for _, qs := range page.rest {
		cursor, resumed := sc.suspended[qs.queue.ID]
		if resumed {
			delete(sc.suspended, qs.queue.ID)
			qs.cursor = cursor
		}
		read := page.set.turns.PageQueue(qs.queue.ID, resumed)
		if read {
			queues = append(queues, qs)
			continue
		}
		if sc.suspended == nil {
			sc.suspended = map[int64]store.ScanCursor{}
		}
		sc.suspended[qs.queue.ID] = qs.cursor
	}
	return queues
}

// Rescan forces a new scan for a group that was resumed, or whose offsets were deleted.
func (rs *ReadySet) Rescan(group string) {
	if rs.count.Load() == 0 {
		return
	}
	rs.update(func(now time.Time) {
		for k, s := range rs.sets {
			if k.group == group {
				s.scans.restart()
				s.scans.rescanAt = now
			}
		}
	})
}

// needScan forces a new scan of a set.
func (rs *ReadySet) needScan(s *popSet) { rs.update(func(time.Time) { s.scans.restart() }) }

// scannedSince reports whether the set's last complete scan started after t.
func (rs *ReadySet) scannedSince(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.scans.complete.at.After(t)
}

// hasPage reports whether a pop that arrived at t can do without another page: a page has been read since t, and the
// set has ready partitions for that pop.
func (rs *ReadySet) hasPage(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.scans.pagedAt.After(t) && s.turns.HasReadyFor(t)
}
