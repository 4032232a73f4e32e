package delivery

import "queenmq/store"

// A selection by label has one ready set for several queues. The backlog of a queue at its lease limit
// drains slowly while pops are idle, so it must neither fill that set nor delay its scans.

// heldReadyMin is how many partitions of a queue with a hold fit into a full set.
const heldReadyMin = 100

// heldBesideOthers reports whether a queue has a hold in a selection by label. The caller holds the lock.
func (s *popSet) heldBesideOthers(queue int64) bool {
	return s.key.queue == "" && s.holds[queue] != nil
}

// unheld returns the number of ready partitions that count against the set's limits. The caller holds the lock.
func (s *popSet) unheld() int {
	n := len(s.ready)
	for queue := range s.holds {
		if s.heldBesideOthers(queue) {
			n -= s.readyIn[queue]
		}
	}
	return n
}

// hasRoom reports whether another partition of a queue fits under a limit. The caller holds the lock.
func (s *popSet) hasRoom(queue int64, limit int) bool {
	switch {
	case len(s.ready) < limit:
		return true
	case s.heldBesideOthers(queue):
		return s.readyIn[queue] < heldReadyMin
	}
	return s.unheld() < limit
}

// skipHeld returns the queues to read for a page. It leaves out those with a hold and no room, so that the
// scan can end, and a later scan continues them. Neither scan sees the whole queue, so both count as a drop.
func (rs *ReadySet) skipHeld(page *setPage) (read []queueScan) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s := page.set
	for _, qs := range page.rest {
		queue := qs.queue.ID
		if cursor, ok := s.suspended[queue]; ok {
			delete(s.suspended, queue)
			qs.cursor = cursor
			s.drops++
		}
		if !s.heldBesideOthers(queue) || s.hasRoom(queue, readyMax+1) {
			read = append(read, qs)
			continue
		}
		if s.suspended == nil {
			s.suspended = map[int64]store.ScanCursor{}
		}
		s.suspended[queue] = qs.cursor
		s.drops++
	}
	return read
}
