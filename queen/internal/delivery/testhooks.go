// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package delivery

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	PopBytesMax       = popBytesMax
	ReadyMax          = readyMax
	ScanIntervalAlone = scanIntervalAlone
)

type PopSet = popSet

var (
	CheckKind  = (*Service).checkKind
	ScanShared = (*Service).scanShared
)

// Scan reads the next page of each set's scan.
func Scan(ctx context.Context, svc *Service, sets []*PopSet) error {
	_, err := svc.scan(ctx, sets)
	return err
}

func Claim(ctx context.Context, svc *Service, r *queentype.PopRequest, s *PopSet, parts []*catalog.Partition) ([]queentype.Popped, error) {
	return svc.claim(ctx, &pop{*r, &unreadable{}, nil}, s, parts)
}

// Enter pins the set that a request selects.
func (rs *ReadySet) Enter(r queentype.PopRequest) (*PopSet, error) {
	key, err := popKeyOf(&r)
	if err != nil {
		return nil, err
	}
	s, _, err := rs.enter(key, popStart{time.Now(), r.From})
	return s, err
}

func (rs *ReadySet) Leave(s *PopSet)                            { rs.leave(s, s.pops.Front()) }
func (rs *ReadySet) Take(s *PopSet, n int) []*catalog.Partition { return rs.take(s, n, time.Now()) }
func (rs *ReadySet) QueuesOf(s *PopSet) []*catalog.Queue        { return rs.queuesOf(s) }
func (rs *ReadySet) SetScanPageMax(n int)                       { rs.scanPageMax = n }
func (rs *ReadySet) Lock()                                      { rs.mu.Lock() }
func (rs *ReadySet) Unlock()                                    { rs.mu.Unlock() }

// SetNextChecks sets when the pops by label next check their subscriptions.
func (rs *ReadySet) SetNextChecks(at time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for s := range rs.labelled {
		s.nextCheck = at
	}
}

// The following accessors need the lock while pops are running.

func (rs *ReadySet) Sets() map[popKey]*PopSet { return rs.sets }

func (rs *ReadySet) Set(queue, group string) *PopSet {
	return rs.sets[popKey{queue: queue, group: group}]
}

func (s *popSet) Users() int                                     { return s.pops.Len() }
func (s *popSet) Waiters() int                                   { return s.waiting.Len() }
func (s *popSet) ScannedAt() time.Time                           { return s.scanned.at }
func (s *popSet) Ready() int                                     { return len(s.ready) }
func (s *popSet) ClearSole()                                     { s.scanned.sole = store.Registrations{} }
func (s *popSet) ScanInterval(every time.Duration) time.Duration { return s.scanInterval(every) }

func (svc *Service) ExtendUndoWait(d time.Duration) { svc.undos.ExtendWait(d) }

// Waiting reports whether a pop of a queue or a namespace is parked.
func (rs *ReadySet) Waiting(queue, namespace string) bool {
	return slices.ContainsFunc(rs.parked(), func(s *popSet) bool { return s.key.queue == queue && s.key.namespace == namespace })
}
