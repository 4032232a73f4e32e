// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package delivery

import (
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	PopBytesMax       = popBytesMax
	ReadyMax          = schedule.ReadyMax
	ScanIntervalAlone = scanIntervalAlone
)

type PopSet = popSet

var CheckKind = (*Leases).checkKind

// ScanShared reads the next page of a set's scan, as a pop does that arrived at the given time. It reports whether a scan is complete
// that began after that.
func ScanShared(ctx context.Context, svc *Leases, s *PopSet, arrived time.Time) (bool, error) {
	err := svc.scanFor(ctx, []*source{{set: s, steps: s.turns.NewPop(schedule.Request{})}}, arrived)
	return svc.readySet.scannedSince(s, arrived), err
}

// Scan reads the next page of each set's scan.
func Scan(ctx context.Context, svc *Leases, sets []*PopSet) error {
	_, err := svc.scan(ctx, sets)
	return err
}

func Claim(ctx context.Context, svc *Leases, r *queentype.PopRequest, s *PopSet, parts []*catalog.Partition) ([]queentype.Popped, error) {
	p := &pop{source: &source{PopRequest: *r, key: s.key, set: s, steps: s.turns.NewPop(schedule.Request{})}}
	svc.readySet.update(func(now time.Time) { p.attempt = p.steps.Try(parts, now) })
	return svc.lease(ctx, p)
}

// Enter pins the set that a request selects.
func (rs *ReadySet) Enter(r queentype.PopRequest) (*PopSet, error) {
	key, err := popKeyOf(&r)
	if err != nil {
		return nil, err
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s, _, err := rs.enter(key, popStart{time.Now(), r.From})
	return s, err
}

func (rs *ReadySet) Leave(s *PopSet) {
	steps := []*schedule.Pop[*catalog.Partition]{s.turns.NewPop(schedule.Request{})}
	rs.leave(&pop{sources: []*source{{set: s, pin: s.pops.Front()}}, list: schedule.NewList(steps)}, false)
}

// Take removes up to n ready partitions, as if a claim had found them empty.
func (rs *ReadySet) Take(s *PopSet, n int) (taken []*catalog.Partition) {
	rs.update(func(now time.Time) {
		if step := s.turns.NewPop(schedule.Request{Arrived: now, Partitions: n}).Next(schedule.Facts{}, now); step.Attempt != nil {
			taken = step.Attempt.Partitions
			for _, p := range taken {
				step.Attempt.Drained(p)
			}
			step.Attempt.End(now)
		}
	})
	return taken
}

// DropUnused drops the sets that have no pop, as after a minute without use.
func (rs *ReadySet) DropUnused() {
	rs.update(func(time.Time) {
		for _, s := range rs.sets {
			if s.pops.Len() == 0 {
				rs.drop(s)
			}
		}
	})
}

func (rs *ReadySet) QueuesOf(s *PopSet) []*catalog.Queue { return rs.queuesOf(s) }
func (rs *ReadySet) SetScanPageMax(n int)                { rs.scanPageMax = n }
func (rs *ReadySet) Lock()                               { rs.mu.Lock() }
func (rs *ReadySet) Unlock()                             { rs.mu.Unlock() }

// DisableBackgroundScans leaves all scans to the pops. Call it before the first pop.
func (rs *ReadySet) DisableBackgroundScans() { rs.scanSetsMax = 0 }

// SetNextChecks sets when the pops by label next check their subscriptions.
func (rs *ReadySet) SetNextChecks(at time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for s := range rs.byTarget[target{}] {
		s.subscriptions.nextCheck = at
	}
}

// The following accessors need the lock while pops are running.

func (rs *ReadySet) Sets() map[popKey]*PopSet { return rs.sets }

func (rs *ReadySet) Set(queue, group string) *PopSet {
	return rs.sets[popKey{queue: queue, group: group}]
}

func (s *popSet) Users() int           { return s.pops.Len() }
func (s *popSet) Waiters() int         { return s.turns.Parked() }
func (s *popSet) ScannedAt() time.Time { return s.scans.complete.at }
func (s *popSet) Ready() int           { return s.turns.Ready() }
func (s *popSet) ClearSole()           { s.scans.complete.sole = store.Registrations{} }
func (s *popSet) ScanInterval(every time.Duration) time.Duration {
	return s.scans.summary().Interval(every)
}

func (svc *Leases) ExtendUndoWait(d time.Duration) { svc.undos.ExtendWait(d) }

// Waiting reports whether a pop of a queue or a namespace is parked.
func (rs *ReadySet) Waiting(queue, namespace string) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for key, s := range rs.sets {
		if key.queue == queue && key.namespace == namespace && s.turns.Parked() > 0 {
			return true
		}
	}
	return false
}
