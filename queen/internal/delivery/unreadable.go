package delivery

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/model"
)

const (
	// unreadableBackoff is how long this broker's pops skip a partition that could not be read.
	unreadableBackoff = time.Second
	// unreadableMax is the number of failed partitions at which a pop stops trying others.
	unreadableMax = 256
)

// unreadable tracks the partitions that one pop could not read.
type unreadable struct {
	recent []*catalog.Partition // await their backoff
	failed []*catalog.Partition
	err    error // of failed[0]

	loading *catalog.Partition // the first partition that waits for a download
	retryAt time.Time          // of loading
}

func (u *unreadable) add(p *catalog.Partition, err error) {
	u.recent = append(u.recent, p)
	switch {
	case !errors.Is(err, model.ErrLoading):
		u.failed, u.err = append(u.failed, p), cmp.Or(u.err, err)
	case u.loading == nil:
		u.loading, u.retryAt = p, time.Now().Add(model.LoadWait)
	}
}

// backOff defers the partitions of the last attempt. Their release has marked them ready.
func (u *unreadable) backOff(rs *ReadySet, s *popSet) {
	for _, p := range u.recent {
		rs.backOff(s, p)
	}
	u.recent = nil
}

// take is ReadySet.take without the failed partitions. It returns to the loading partition
// regularly, so that a pop over many partitions uses a download before the cache evicts it.
func (u *unreadable) take(rs *ReadySet, s *popSet, n int, arrived time.Time) []*catalog.Partition {
	if u.loading != nil && !time.Now().Before(u.retryAt) {
		rs.addFirst(s, []*catalog.Partition{u.loading})
		u.loading = nil
	}
	for {
		parts := slices.DeleteFunc(rs.take(s, n, arrived), func(p *catalog.Partition) bool {
			failed := slices.Contains(u.failed, p)
			if failed {
				u.recent = append(u.recent, p)
			}
			return failed
		})
		done := len(parts) > 0 || u.recent == nil
		u.backOff(rs, s)
		if done {
			return parts
		}
	}
}

// restore ends the backoff after a failed pop, so that the next pop does not report an empty queue.
func (u *unreadable) restore(rs *ReadySet, s *popSet) { rs.add(s, u.failed...) }

// backOff defers a partition that could not be read.
func (rs *ReadySet) backOff(s *popSet, p *catalog.Partition) {
	rs.leased(s, p, unreadableBackoff, 0)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.backedOff == nil {
		s.backedOff = map[int64]*catalog.Partition{}
	}
	s.backedOff[p.ID] = p
}

// endBackoff offers the partitions that earlier pops could not read, and reports whether there
// were any. A pop tries them before it reports an empty queue.
func (rs *ReadySet) endBackoff(s *popSet) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	parts := s.backedOff
	s.backedOff = nil
	for _, p := range parts {
		rs.markReady(s, p)
	}
	return len(parts) > 0
}
