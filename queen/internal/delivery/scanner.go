package delivery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of scans.
const (
	scanSetsMax     = 500    // selections per query
	scanRowsMax     = 20_000 // partitions of all selections in a page
	scanPageMax     = 1000   // partitions of one selection in a page
	scanPauseFactor = 20     // ratio of the pause between scans to their cost
	scanIntervalMax = 10 * time.Second
	// scanHorizon is the longest delay for which a scan must list a partition. A later scan lists the others in time.
	scanHorizon = scanIntervalMax + 5*time.Second
)

// scanStart is what was true when a scan began.
type scanStart struct {
	at             time.Time
	catalogVersion int64
	sole           store.Registrations // nonzero if this was the only broker
	drops          uint64              // of the set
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

// complete reports whether the set holds all that its last scan found or was reported since. The caller
// holds the lock.
func (s *popSet) complete() bool { return s.partial == nil && s.drops == s.scanned.drops }

// scanInterval returns the base scan interval for parked pops.
func (svc *Service) scanInterval() time.Duration {
	if svc.brokers.Alone() {
		return scanIntervalAlone
	}
	return scanIntervalCluster
}

// Run expires deferrals, scans for parked pops and drops idle sets until ctx ends. It sleeps
// while there are no sets.
func (svc *Service) Run(ctx context.Context) {
	failed := dbcall.ErrorLogger(svc.log, "scan for messages to pop")
	var lastCheck time.Time // last check for due sets
	var next time.Time      // earliest start of the next scan
	for {
		select {
		case <-ctx.Done():
			return
		case <-svc.readySet.started:
		}
		for svc.readySet.count.Load() > 0 {
			delay.Sleep(ctx, popTick)
			if ctx.Err() != nil {
				return
			}
			now := time.Now()
			svc.readySet.tick(now)
			if now.Sub(lastCheck) < scanTick {
				continue
			}
			lastCheck = now
			for _, s := range svc.readySet.parked() {
				svc.watch(s)
			}
			if now.Before(next) {
				continue
			}
			if due := svc.readySet.due(now, svc.scanInterval(), svc.catalog.SeenVersion.Load()); len(due) > 0 {
				cost, err := svc.scan(ctx, due)
				next = time.Now().Add(scanPauseFactor * cost)
				if err != nil && ctx.Err() == nil {
					failed(err)
				}
			}
		}
	}
}

// due drops idle sets, and returns those that need the next page of a scan. If there are too many for one
// query, it prefers those that have waited longest.
func (rs *ReadySet) due(now time.Time, every time.Duration, catalogVersion int64) (due []*popSet) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, s := range rs.sets {
		if s.pops.Len() == 0 && now.Sub(s.usedAt) > popSetIdle {
			rs.drop(s)
		} else if s.needsPage(now, every, catalogVersion) {
			due = append(due, s)
		}
	}
	slices.SortFunc(due, func(a, b *popSet) int { return a.pagedAt.Compare(b.pagedAt) })
	return due[:min(len(due), scanSetsMax)]
}

// needsPage reports whether the background should scan for the set. It does so for parked pops. It also
// does for pops that always find a ready partition, which would otherwise starve the partitions that are
// not in memory. The caller holds the lock.
func (s *popSet) needsPage(now time.Time, every time.Duration, catalogVersion int64) bool {
	busy := s.key.partition == "" && len(s.ready) > 0 && s.usedAt.After(s.pagedAt)
	switch pause, ready := now.Sub(s.scanned.at), s.unheld(); {
	case s.waiting.Len() == 0 && !busy, ready > readyMax:
		return false
	case s.partial != nil:
		return ready < readyLow || now.Sub(s.pagedAt) >= every
	case !s.complete() && ready < readyRescan:
		return true
	default:
		return pause >= s.scanInterval(every) || !busy && s.scanned.catalogVersion != catalogVersion && pause >= s.scanInterval(0)
	}
}

// scanInterval returns the set's scan interval: at least every, and longer if its scans are
// costly.
func (s *popSet) scanInterval(every time.Duration) time.Duration {
	return max(every, min(scanPauseFactor*s.scanCost, scanIntervalMax))
}

// scanShared reads the next page of a scan for one set. It reports whether a scan that started after the
// pop arrived is complete. Such pops share it.
func (svc *Service) scanShared(ctx context.Context, s *popSet, arrived time.Time) (bool, error) {
	if known, err := svc.canSkipScan(ctx, s); known || err != nil {
		return known, err
	}
	err := s.share(ctx, func() bool { return svc.readySet.scannedSince(s, arrived) || svc.readySet.hasPage(s, arrived) }, func() error {
		_, err := svc.scan(ctx, []*popSet{s})
		return err
	})
	return svc.readySet.scannedSince(s, arrived), err
}

// hasPage reports whether a page that was read after t has left partitions ready.
func (rs *ReadySet) hasPage(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.pagedAt.After(t) && s.hasReadyFor(t)
}

// share runs work unless it is done. The set's pops take turns, so one run serves all that wait for it.
func (s *popSet) share(ctx context.Context, done func() bool, work func() error) error {
	if done() {
		return nil
	}
	select {
	case s.scanning <- struct{}{}:
		defer func() { <-s.scanning }()
	case <-ctx.Done():
		return fmt.Errorf("pop: %w", context.Cause(ctx))
	}
	if done() {
		return nil
	}
	return work()
}

// canSkipScan reports whether a scan can be skipped: the last one is recent and no other
// broker has run since. This check reads only one row.
func (svc *Service) canSkipScan(ctx context.Context, s *popSet) (bool, error) {
	svc.readySet.mu.Lock()
	was, recent := s.scanned.sole, s.complete() && time.Since(s.scanned.at) < s.scanInterval(scanIntervalAlone)
	svc.readySet.mu.Unlock()
	if !recent || was == (store.Registrations{}) {
		return false, nil
	}
	now, err := svc.brokers.SoleBroker(ctx)
	return now == was, err
}

// scannedSince reports whether the set's last complete scan started after t.
func (rs *ReadySet) scannedSince(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.scanned.at.After(t)
}

// prepareSets resolves the queues of sets and subscribes the groups there.
func (svc *Service) prepareSets(ctx context.Context, sets []*popSet) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	began := time.Now()
	if err := svc.catalog.SyncDeletions(ctx); err != nil {
		return err
	}
	if err := svc.selectQueues(ctx, sets); err != nil {
		return err
	}
	return svc.subscribe(ctx, sets, began)
}

// selectQueues resolves each set's queues by name or by label.
func (svc *Service) selectQueues(ctx context.Context, sets []*popSet) error {
	var refs []queentype.QueueRef
	var named []*popSet
	var all []queentype.Queue
	for _, s := range sets {
		if s.key.queue != "" {
			refs, named = append(refs, queentype.QueueRef{Name: s.key.queue}), append(named, s)
			continue
		}
		if all == nil {
			var err error
			all, err = svc.catalog.AllQueues(ctx)
			if err != nil {
				return err
			}
		}
		var labelled []queentype.QueueRef
		for _, q := range all {
			if s.key.coversQueue(q) {
				labelled = append(labelled, queentype.QueueRef{Name: q.Name})
			}
		}
		queues, err := svc.catalog.Queues(ctx, labelled)
		if err != nil {
			return err
		}
		svc.readySet.setQueues(s, queues)
	}
	queues, err := svc.catalog.Queues(ctx, refs)
	if err != nil {
		return err
	}
	for i, s := range named {
		q := queues[i]
		if q != nil && !s.key.coversQueue(q.Describe()) {
			q = nil
		}
		svc.readySet.setQueues(s, []*catalog.Queue{q})
	}
	return nil
}

// setQueues replaces a set's queues, skipping nil entries.
func (rs *ReadySet) setQueues(s *popSet, queues []*catalog.Queue) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	queues = slices.DeleteFunc(slices.Clone(queues), func(q *catalog.Queue) bool { return q == nil })
	if !slices.Equal(queues, s.queues) {
		s.queues, s.followedAt = queues, time.Time{}
	}
}

// queuesOf returns a set's queues as last resolved.
func (rs *ReadySet) queuesOf(s *popSet) []*catalog.Queue {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.queues
}
